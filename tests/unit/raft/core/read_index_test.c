/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: each read is answered once, and never with a stale read index. */
#include <stddef.h>
#include <stdint.h>

#include "tests/lib/unit.h"
#include "tests/unit/raft/core/single_core.h"

static struct single_core s;

static int read_one(uint64_t ticket, bool lease)
{
	struct raft_event ev = {.kind = RAFT_EV_READ};

	ev.read.ticket = ticket;
	ev.read.lease = lease;
	return single_core_step(&s, ev);
}

static void acknowledge(uint64_t round, raft_index match)
{
	single_core_recv(&s,
			 (struct raft_msg){.kind = RAFT_APPEND_REPLY,
					   .from = 2,
					   .term = single_core_status(&s).term,
					   .pos.index = match,
					   .last = match,
					   .round = round});
}

/* Node 1 leads three voters in T2; its log is (1,1) (2,2). */
static void given_leader(void)
{
	single_core_init(&s, 3, 1, 0, LOG(1));
	single_core_lead(&s);
}

static void given_follower(void)
{
	single_core_init(&s, 3, 2, 1, LOG(1));
	single_core_append(&s, 2, (struct raft_pos){1, 1}, 1, EMPTY);
}

TEST(no_leader_no_read)
{
	single_core_init(&s, 3, 1, 1, LOG(1));

	assert_int_equal(read_one(1, true), STATUS_NOT_LEADER);
	single_core_deinit(&s);
}

TEST(reads_gather_for_the_next_round)
{
	const struct raft_action *action;

	given_leader();
	acknowledge(1, 2);
	assert_int_equal(read_one(1, false), 0);
	assert_int_equal(single_core_sent(&s, RAFT_APPEND, 2, 0)->send.round,
			 2);
	assert_int_equal(read_one(2, false), 0); /* round 2 is in progress */
	assert_null(single_core_sent(&s, RAFT_APPEND, 2, 0));
	assert_int_equal(read_one(3, false), 0);

	acknowledge(2, 2);
	action = single_core_action(&s, RAFT_DO_READ, 0);
	assert_int_equal(action->read.ticket, 1);
	assert_int_equal(action->read.index, 2);
	assert_null(single_core_action(&s, RAFT_DO_READ, 1));
	assert_int_equal(single_core_sent(&s, RAFT_APPEND, 2, 0)->send.round,
			 3);

	acknowledge(3, 2);
	assert_int_equal(single_core_action(&s, RAFT_DO_READ, 0)->read.ticket,
			 2);
	assert_int_equal(single_core_action(&s, RAFT_DO_READ, 1)->read.ticket,
			 3);
	single_core_deinit(&s);
}

TEST(the_lease_answers_at_once_but_never_a_strict_read)
{
	const struct raft_action *action;

	given_leader();
	acknowledge(1, 2);

	assert_int_equal(read_one(1, true), 0);
	action = single_core_action(&s, RAFT_DO_READ, 0);
	assert_int_equal(action->read.status, 0);
	assert_int_equal(action->read.index, 2);
	assert_int_equal(read_one(2, false), 0);
	assert_null(single_core_action(&s, RAFT_DO_READ, 0));
	single_core_deinit(&s);
}

TEST(the_lease_ends_exactly)
{
	raft_ms until;

	given_leader();
	acknowledge(1, 2);
	until = single_core_status(&s).leader_lease_until;
	assert_true(until > s.now && until <= s.now + 500);

	s.now = until - 1;
	read_one(1, true);
	assert_non_null(single_core_action(&s, RAFT_DO_READ, 0));
	s.now = until;
	read_one(2, true);
	assert_null(single_core_action(&s, RAFT_DO_READ, 0));
	single_core_deinit(&s);
}

TEST(a_lone_voter_always_has_the_lease)
{
	single_core_init(&s, 1, 1, 0, LOG(1));
	single_core_clock(&s, 0);
	single_core_saved(&s, 1);
	assert_int_equal(single_core_status(&s).leader_lease_until, 0);
	single_core_saved(&s, 2);

	assert_true(single_core_status(&s).leader_lease_until == UINT64_MAX);
	read_one(1, false);
	assert_int_equal(single_core_action(&s, RAFT_DO_READ, 0)->read.index,
			 2);
	single_core_deinit(&s);
}

TEST(lost_leadership_answers_every_read)
{
	size_t i;

	given_leader();
	acknowledge(1, 2);
	for (i = 0; i < LIMIT_READS; i++) {
		assert_int_equal(read_one(i, false), 0);
	}
	assert_int_equal(read_one(99, false), STATUS_FULL);
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_READ,
					       .from = 3,
					       .term = 2,
					       .round = 7});
	single_core_clock(&s, 700);

	for (i = 0; i < LIMIT_READS; i++) {
		assert_int_equal(
			single_core_action(&s, RAFT_DO_READ, i)->read.status,
			STATUS_NO_QUORUM);
	}
	assert_null(single_core_action(&s, RAFT_DO_READ, i));
	assert_true(single_core_sent(&s, RAFT_READ_REPLY, 3, 0)->send.reject);
	single_core_deinit(&s);
}

TEST(a_follower_asks_once_for_all_that_gathered)
{
	struct raft_msg reply = {
		.kind = RAFT_READ_REPLY, .from = 2, .term = 2, .pos.index = 2};
	const struct raft_action *ask;

	given_follower();
	read_one(1, true);
	ask = single_core_sent(&s, RAFT_READ, 2, 0);
	assert_true(ask->send.lease);
	reply.round = ask->send.round;
	read_one(2, true);
	assert_null(single_core_sent(&s, RAFT_READ, 2, 0));
	read_one(3, false);

	single_core_recv(&s, reply);
	assert_int_equal(single_core_action(&s, RAFT_DO_READ, 0)->read.ticket,
			 1);
	assert_null(single_core_action(&s, RAFT_DO_READ, 1));
	ask = single_core_sent(&s, RAFT_READ, 2, 0);
	assert_false(ask->send.lease); /* one of them is strict */

	single_core_recv(&s, reply); /* a copy of the old answer */
	assert_null(single_core_action(&s, RAFT_DO_READ, 0));
	single_core_deinit(&s);
}

TEST(a_follower_repeats_a_lost_request)
{
	uint64_t number;

	given_follower();
	read_one(1, false);
	number = single_core_sent(&s, RAFT_READ, 2, 0)->send.round;
	assert_int_equal(raft_deadline(s.core), s.now + 100);
	single_core_clock(&s, 99);
	assert_null(single_core_sent(&s, RAFT_READ, 2, 0));
	single_core_clock(&s, 1);

	assert_true(single_core_sent(&s, RAFT_READ, 2, 0)->send.round ==
		    number);
	single_core_deinit(&s);
}

TEST(another_leader_ends_a_followers_reads)
{
	const struct raft_action *action;

	given_follower();
	read_one(1, false);
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_APPEND,
					       .from = 3,
					       .term = 3,
					       .pos = {1, 1},
					       .last = 1});

	action = single_core_action(&s, RAFT_DO_READ, 0);
	assert_int_equal(action->read.status, STATUS_NOT_LEADER);
	assert_null(single_core_action(&s, RAFT_DO_READ, 1));
	single_core_deinit(&s);
}

TEST(a_repeated_request_is_held_once)
{
	const struct raft_msg ask = {
		.kind = RAFT_READ, .from = 3, .term = 2, .round = 7};

	given_leader();
	acknowledge(1, 2);
	single_core_recv(&s, ask);
	assert_int_equal(single_core_sent(&s, RAFT_APPEND, 2, 0)->send.round,
			 2);
	single_core_recv(&s, ask);
	acknowledge(2, 2);

	assert_int_equal(
		single_core_sent(&s, RAFT_READ_REPLY, 3, 0)->send.round, 7);
	assert_null(single_core_sent(&s, RAFT_READ_REPLY, 3, 1));
	single_core_deinit(&s);
}
