/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/kv/other_node_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

#include "kv/apply/command.h"
#include "tests/lib/fakes/test_machine.h"
#include "tests/unit/kv/apply/apply_fixture.h"

void other_apply(struct other *o, struct entry *e)
{
	e->index = o->applier.applied.index + 1;
	e->term = o->pos.term > 0 ? o->pos.term : 1;
	assert_int_equal(applier_apply(&o->applier, &e, 1), 0);
	entry_unref(e);
}

void GIVEN_OTHER(struct other *o, struct kv_fixture *fixture)
{
	struct buffer problem = {};

	*o = (struct other){.fixture = fixture,
			    .machine = test_machine_new(nullptr)};
	if (fixture->rocks) {
		char path[96];

		snprintf(path, sizeof path, "%s/other", fixture->directory);
		assert_int_equal(store_open_rocksdb(path, &o->store, &problem),
				 0);
	} else {
		o->store = memstore_open(nullptr);
	}
	kv_fixture_seed_level(fixture, o->store);
	feed_init(&o->feed);
	assert_int_equal(
		applier_init(&o->applier, o->store, &o->machine, &o->feed), 0);
	for (size_t i = 0; i < fixture->log.count; i++) {
		const struct entry *e = fixture->log.entries[i];
		struct entry *copy = entry_new(e->kind, e->data, e->size);

		copy->time_ns = e->time_ns;
		other_apply(o, copy);
	}
	buffer_deinit(&problem);
}

/* Waiting for a kept session to be forgotten would take a day. Below this level none is kept. */
void other_forget_session(struct other *o, uint64_t session)
{
	other_apply(o, members_at(KV_LEVEL_KEPT_SESSIONS - 1));
	other_apply(o, command_end(session));
	other_apply(o, members_at(LEVEL_NEWEST));
}

void other_skip(struct other *o, unsigned count)
{
	while (count-- > 0) {
		other_apply(o, entry_new(ENTRY_NOOP, "", 0));
	}
}

void other_operation(struct other *o, const char *text)
{
	struct session_owner owner = {.incarnation = 7, .boot = 1};
	struct entry *e;
	static uint64_t opening;
	uint64_t session;

	owner.opening = ++opening;
	other_apply(o, command_open(&owner, 0));
	session = o->applier.applied.index;
	e = command_operation(bytes_of_text(text));
	command_stamp(e, session, 1, 1);
	other_apply(o, e);
}

void other_snapshot(struct other *o)
{
	snprintf(o->directory, sizeof o->directory, "%s/incoming-%u",
		 o->fixture->directory, ++o->made);
	assert_int_equal(o->store->ops->checkpoint(o->store, o->directory), 0);
	o->pos.index = o->applier.applied.index;
	o->pos.term = o->applier.applied.term;
}

void other_deinit(struct other *o)
{
	applier_deinit(&o->applier);
	feed_deinit(&o->feed);
	o->store->ops->close(o->store);
}

void other_load(struct other *o)
{
	other_snapshot(o);
	assert_int_equal(fakenode_load(o->fixture->node, o->directory, o->pos),
			 0);
}

bool kv_fixture_has(struct kv_fixture *fixture, const char *name)
{
	char path[160];

	snprintf(path, sizeof path, "%s/%s", fixture->directory, name);
	return access(path, F_OK) == 0;
}
