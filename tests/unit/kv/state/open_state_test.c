/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a node that is told to end while it starts does not first apply its
 * whole log. It shows nothing old meanwhile, and its next start does the rest.
 * A state with a wrong configuration counts as damaged. */
#include <stddef.h>

#include "tests/lib/unit.h"
#include "tests/unit/kv/kv_fixture.h"

static bool is_ending_after_one_batch(void *)
{
	static unsigned asked_count;

	return ++asked_count > 1;
}

KV_FIXTURE_TEST(the_end_cuts_the_replay_short)
{
	struct kv_fixture *fixture = *state;
	raft_index durable;
	struct waiter a;

	GIVEN_FOLLOWER(fixture);
	kv_fixture_close(fixture);
	durable = fixture->log.commit;
	for (int i = 0; i < 3 * LIMIT_APPLY_ENTRIES; i++) {
		fakelog_append(&fixture->log, entry_new(ENTRY_NOOP, "", 0));
	}

	fixture->is_shutting_down = is_ending_after_one_batch;
	GIVEN_OPEN(fixture);
	assert_int_equal(kv_applied(fixture->kv),
			 durable + LIMIT_APPLY_ENTRIES);
	kv_fixture_barrier(fixture, &a, "local", KV_READS_LOCAL);
	fakenode_sleep(fixture->node, LIMIT_BARRIER_MS);
	assert_told(fixture, "local=no quorum ");
	kv_fixture_close(fixture);

	fixture->is_shutting_down = nullptr;
	GIVEN_OPEN(fixture);
	assert_int_equal(kv_applied(fixture->kv), fixture->log.commit);
}

/* The configuration is the last entry but one. */
static raft_index GIVEN_CONFIGURATION(struct kv_fixture *fixture)
{
	GIVEN_FOLLOWER(fixture);
	kv_fixture_close(fixture);
	fakelog_append(&fixture->log, entry_new(ENTRY_MEMBERS, "right", 5));
	fakelog_append(&fixture->log, entry_new(ENTRY_NOOP, "", 0));
	GIVEN_OPEN(fixture);
	kv_fixture_close(fixture);
	return fixture->log.commit - 1;
}

static int open_with(struct kv_fixture *fixture, raft_index index,
		     const char *members)
{
	struct store *store = memstore_open(fixture->disk);
	struct kv_batch *b = store->ops->begin(store, nullptr, nullptr);
	struct buffer problem = {};
	int rc;

	membership_stage(b, index, bytes_of_text(members));
	assert_int_equal(store->ops->commit(store, b), 0);
	assert_int_equal(store->ops->flush(store), 0);
	store->ops->close(store);
	rc = kv_fixture_open(fixture, &problem);
	if (rc == 0) {
		kv_close(fixture->kv);
		fixture->kv = nullptr;
	}
	buffer_deinit(&problem);
	return rc;
}

static void assert_only_right_opens(struct kv_fixture *fixture,
				    raft_index index)
{
	assert_int_equal(open_with(fixture, index, "wrong"), STATUS_CORRUPT);
	assert_int_equal(open_with(fixture, 0, "right"), STATUS_CORRUPT);
	assert_int_equal(open_with(fixture, index - 1, "right"),
			 STATUS_CORRUPT);
	assert_int_equal(open_with(fixture, index + 1, "right"),
			 STATUS_CORRUPT);
	assert_int_equal(open_with(fixture, index + 9, "right"),
			 STATUS_CORRUPT);
	assert_int_equal(open_with(fixture, index, "right"), 0);
}

KV_FIXTURE_TEST(a_wrong_configuration_is_damage)
{
	assert_only_right_opens(*state, GIVEN_CONFIGURATION(*state));
}

KV_FIXTURE_TEST(so_it_is_when_the_log_no_longer_has_the_entry)
{
	struct kv_fixture *fixture = *state;
	raft_index index = GIVEN_CONFIGURATION(fixture);
	struct fakelog *log = &fixture->log;

	log->base_term = log->entries[index]->term;
	log->base = index + 1;
	while (log->count > 0) {
		entry_unref(log->entries[--log->count]);
	}
	assert_only_right_opens(fixture, index);
}
