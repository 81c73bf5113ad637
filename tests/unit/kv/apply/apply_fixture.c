/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/kv/apply/apply_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "raft/transport/wire.h"

void GIVEN_REPLICA_ON(struct replica *r, struct memdisk *disk)
{
	memset(r, 0, sizeof *r);
	r->store = memstore_open(disk);
	feed_init(&r->feed);
	r->machine = test_machine_new(nullptr);
	assert_int_equal(
		applier_init(&r->applier, r->store, &r->machine, &r->feed), 0);
}

void GIVEN_REPLICA(struct replica *r)
{
	GIVEN_REPLICA_ON(r, nullptr);
}

void drop(struct replica *r)
{
	applier_deinit(&r->applier);
	feed_deinit(&r->feed);
	r->store->ops->close(r->store);
}

/* --- Entries -------------------------------------------------------------- */

struct entry *operation(uint64_t session, uint64_t number, uint64_t low,
			const char *text)
{
	struct entry *e = command_operation(bytes_of_text(text));

	command_stamp(e, session, number, low);
	return e;
}

struct entry *opening(uint64_t boot, uint64_t count)
{
	struct session_owner owner = {NODE, boot, count};

	return command_open(&owner, 0);
}

struct entry *members_at(uint32_t level)
{
	struct wire_config config = {
		.level = level,
		.count = 1,
		.members = {{.name = "n1", .id = NODE}},
	};
	struct buffer payload = {};
	struct entry *e;

	config.cluster[0] = 1;
	wire_encode_config(&payload, &config);
	e = entry_new(ENTRY_MEMBERS, payload.data, payload.size);
	buffer_deinit(&payload);
	return e;
}

/* Apply e as the next entry, in a batch of its own. This takes ownership of
 * e. */
void apply_at(struct replica *r, struct entry *e, uint64_t time_ns)
{
	e->index = r->applier.applied.index + 1;
	e->term = 1;
	e->time_ns = time_ns;
	assert_int_equal(applier_apply(&r->applier, &e, 1), 0);
	entry_unref(e);
}

void apply(struct replica *r, struct entry *e)
{
	apply_at(r, e, SECOND_NS);
}

uint64_t GIVEN_SESSION(struct replica *r)
{
	apply(r, opening(1, 1));
	assert_int_equal(r->applier.event_count, 1);
	assert_int_equal(r->applier.events[0].kind, APPLY_OPENED);
	return r->applier.events[0].session;
}
