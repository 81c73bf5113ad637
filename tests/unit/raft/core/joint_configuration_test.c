/* SPDX-License-Identifier: Apache-2.0 */
/* While a configuration is joint, every decision needs a majority of the old
 * voters and a majority of the new ones. */
#include <stddef.h>
#include <stdint.h>

#include "tests/lib/unit.h"
#include "tests/unit/raft/core/single_core.h"

static struct single_core s;

TEST(a_joint_commit_needs_both_halves)
{
	single_core_init_leader(&s);
	single_core_change(&s, MEMBERS(VOTERS(1, 4, 5), OUTGOING(1, 2, 3)));
	single_core_save_newest(&s);
	single_core_acknowledge(&s, 2, 3);
	assert_int_equal(single_core_status(&s).commit, 2);
	single_core_acknowledge(&s, 3, 3);
	assert_int_equal(single_core_status(&s).commit, 2);

	single_core_acknowledge(&s, 5, 3);
	assert_int_equal(single_core_status(&s).commit, 3);
	assert_true(single_core_status(&s).leave_due);
	single_core_deinit(&s);
}

TEST(a_joint_lease_and_round_need_both_halves)
{
	struct raft_event read = {.kind = RAFT_EV_READ};

	single_core_init_leader(&s);
	assert_true(single_core_status(&s).leader_lease_until > s.now);
	single_core_change(&s, MEMBERS(VOTERS(4, 5, 6), OUTGOING(1, 2, 3)));
	assert_int_equal(single_core_status(&s).leader_lease_until, 0);
	single_core_step(&s,
			 read); /* waits for a round that 2 alone confirms */
	single_core_acknowledge(&s, 2, 3);
	assert_null(single_core_action(&s, RAFT_DO_READ, 0));
	single_core_acknowledge(&s, 4, 0);
	assert_int_equal(single_core_status(&s).leader_lease_until, 0);
	single_core_acknowledge(&s, 5, 0);
	assert_true(single_core_status(&s).leader_lease_until > s.now);
	single_core_deinit(&s);
}

TEST(a_joint_leader_needs_to_hear_both_halves)
{
	raft_ms end;

	single_core_init_leader(&s);
	single_core_change(&s, MEMBERS(VOTERS(4, 5, 6), OUTGOING(1, 2, 3)));
	end = s.now + 600;
	while (s.now < end) {
		assert_int_equal(single_core_status(&s).role, RAFT_LEADER);
		single_core_clock(&s, 50);
		single_core_acknowledge(&s, 2, 2);
		single_core_acknowledge(&s, 3, 2);
	}

	assert_int_equal(single_core_status(&s).role, RAFT_FOLLOWER);
	single_core_deinit(&s);
}

TEST(a_joint_candidate_needs_both_halves)
{
	const struct raft_change joint = {
		3, {VOTERS(1, 4, 5), OUTGOING(1, 2, 3), LEARNERS(6)}};
	struct raft_msg reply = {.kind = RAFT_PREVOTE_REPLY};

	single_core_init(&s, 3, 1, 1, LOG(1));
	single_core_append_changes(&s, LOG(1, 1), &joint, 1);
	single_core_save_newest(&s);
	s.now = raft_deadline(s.core);
	single_core_clock(&s, 0);
	assert_non_null(single_core_sent(&s, RAFT_PREVOTE, 2, 0));
	assert_non_null(single_core_sent(&s, RAFT_PREVOTE, 5, 0));
	assert_null(single_core_sent(&s, RAFT_PREVOTE, 6, 0));
	reply.term = 2;
	for (reply.from = 2; reply.from <= 3; reply.from++) {
		single_core_recv(&s, reply);
	}
	assert_int_equal(single_core_status(&s).role, RAFT_PRECANDIDATE);
	reply.from = 6; /* a learner's answer does not count */
	single_core_recv(&s, reply);
	assert_int_equal(single_core_status(&s).role, RAFT_PRECANDIDATE);
	reply.from = 4;
	single_core_recv(&s, reply);

	assert_int_equal(single_core_status(&s).role, RAFT_CANDIDATE);
	single_core_deinit(&s);
}

TEST(one_refusing_half_ends_a_campaign)
{
	const struct raft_change joint = {3,
					  {VOTERS(1, 4, 5), OUTGOING(1, 2, 3)}};
	struct raft_msg reply = {
		.kind = RAFT_PREVOTE_REPLY, .term = 2, .reject = true};

	single_core_init(&s, 3, 1, 1, LOG(1));
	single_core_append_changes(&s, LOG(1, 1), &joint, 1);
	single_core_save_newest(&s);
	s.now = raft_deadline(s.core);
	single_core_clock(&s, 0);
	for (reply.from = 4; reply.from <= 5; reply.from++) {
		single_core_recv(&s, reply);
	}

	assert_int_equal(single_core_status(&s).role, RAFT_FOLLOWER);
	single_core_deinit(&s);
}

/* tests/PITFALLS.md, 37. */
TEST(a_lone_voter_in_one_half_is_not_the_only_voter)
{
	const struct raft_change joint = {2, {VOTERS(1), OUTGOING(1, 2, 3)}};

	single_core_init(&s, 3, 1, 1, LOG(1));
	single_core_append_changes(&s, LOG(1), &joint, 1);
	single_core_save_newest(&s);
	s.now = raft_deadline(s.core);
	single_core_clock(&s, 0);

	assert_int_equal(single_core_status(&s).role, RAFT_PRECANDIDATE);
	single_core_deinit(&s);
}
