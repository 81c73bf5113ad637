/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a follower that lags may read a cache key early only if no entry up to its read index
 * changes that key. One kv plays both sides. */
#include <stddef.h>
#include <stdint.h>

#include "tests/lib/unit.h"
#include "tests/unit/kv/kv_fixture.h"

enum { WAITS = 1 };

static int status;

static void on_ready(void *, int result, bool fell_back)
{
	assert_false(fell_back);
	status = result;
}

static void begin_read(struct kv_fixture *fixture, raft_index index)
{
	bool lease;

	status = WAITS;
	(void)kv_barrier_for_keys(fixture->kv, KV_READS_FRESH, on_ready,
				  nullptr);
	fakenode_answer(fixture->node, fakenode_ticket(fixture->node, &lease),
			index, 0);
}

static void hear(struct kv_fixture *fixture, struct backlog_keys keys)
{
	struct heard heard = {.session = KV_FIXTURE_FIRST_SESSION,
			      .backlog_keys = keys};
	struct buffer reply = {};

	heard_encode(&heard, &reply);
	fakenode_message(fixture->node, FAKENODE_OTHER, buffer_bytes(&reply));
	buffer_deinit(&reply);
}

static bool is_unchanged(struct kv_fixture *fixture, uint64_t key,
			 uint64_t since)
{
	return kv_is_unchanged(fixture->kv,
			       &(struct kv_cache_keys){2, {999, key}}, since);
}

KV_FIXTURE_TEST(a_waiting_reader_asks_for_the_keys)
{
	struct kv_fixture *fixture = *state;
	enum peer_kind kind;
	struct alive alive;
	struct heard heard;
	raft_id to;

	GIVEN_FOLLOWER(fixture);
	fakenode_sleep(fixture->node, 200);
	begin_read(fixture, 50);
	fakenode_sleep(fixture->node, 100);
	assert_int_equal(peer_decode(fakenode_sent(fixture->node, &to), &kind,
				     &alive, &heard),
			 0);
	assert_true(alive.wants_backlog_keys);
}

KV_FIXTURE_TEST(only_keys_up_to_the_read_index_end_a_barrier)
{
	GIVEN_FOLLOWER(*state);
	begin_read(*state, 50);
	hear(*state, (struct backlog_keys){.after = 2, .through = 49});
	assert_int_equal(status, WAITS);
	hear(*state, (struct backlog_keys){.after = 2, .through = 50});
	assert_int_equal(status, STATUS_PENDING);
	begin_read(*state, 50);
	assert_int_equal(status, STATUS_PENDING);
	begin_read(*state, 51);
	assert_int_equal(status, WAITS);
}

KV_FIXTURE_TEST(a_late_answer_clears_no_key)
{
	GIVEN_FOLLOWER(*state);
	hear(*state, (struct backlog_keys){2, 50, {1 << 7}});
	hear(*state, (struct backlog_keys){2, 49, {}});
	assert_false(is_unchanged(*state, 7, 2));
	assert_true(is_unchanged(*state, 6, 2));
	assert_false(is_unchanged(*state, 6, 1));
}

/* The first byte of an operation is its cache key. */
static void cache_keys_of(void *, struct bytes operation,
			  struct kv_cache_keys *cache_keys)
{
	*cache_keys = (struct kv_cache_keys){1, {operation.data[0]}};
}

static void commit(struct kv_fixture *fixture, struct entry *e)
{
	e->index = kv_applied(fixture->kv) + 1;
	kv_read_lease_on_appended(fixture->kv, &e, 1);
	fakenode_commit_entry(fixture->node, e);
}

static void change(struct kv_fixture *fixture, const char *key)
{
	struct entry *e = command_operation(bytes_of_text(key));

	command_stamp(e, 77, 1, 1);
	commit(fixture, e);
}

KV_FIXTURE_TEST(the_leader_lists_what_the_follower_lacks)
{
	struct session_owner owner = {FAKENODE_OTHER, 1, 1};
	struct kv_fixture *fixture = *state;
	struct backlog_keys keys = {};
	uint64_t after;

	GIVEN_FOLLOWER(fixture);
	fixture->kv->machine.cache_keys = cache_keys_of;
	commit(fixture, command_open(&owner, 0));
	change(fixture, "a");
	after = kv_applied(fixture->kv);
	change(fixture, "b");

	backlog_keys_list(fixture->kv, after - 2, &keys);
	assert_int_equal(keys.through, 0); /* the opening may change anything */
	backlog_keys_list(fixture->kv, after, &keys);
	assert_int_equal(keys.through, after + 1);
	hear(fixture, keys);
	assert_true(is_unchanged(fixture, 'a', after));
	assert_false(is_unchanged(fixture, 'b', after));
}

KV_FIXTURE_TEST(keys_do_not_end_an_ordinary_barrier)
{
	struct kv_fixture *fixture = *state;
	bool lease;

	GIVEN_FOLLOWER(fixture);
	status = WAITS;
	(void)kv_barrier(fixture->kv, KV_READS_FRESH, on_ready, nullptr);
	fakenode_answer(fixture->node, fakenode_ticket(fixture->node, &lease),
			50, 0);
	hear(fixture, (struct backlog_keys){.after = 2, .through = 50});
	assert_int_equal(status, WAITS);
}

KV_FIXTURE_TEST(keys_are_refreshed_while_the_backlog_lasts)
{
	struct kv_fixture *fixture = *state;

	GIVEN_FOLLOWER(fixture);
	assert_false(backlog_keys_are_wanted(fixture->kv, clock_ms()));
	hear(fixture, (struct backlog_keys){.after = 2, .through = 50});
	assert_true(backlog_keys_are_wanted(fixture->kv, clock_ms()));
}
