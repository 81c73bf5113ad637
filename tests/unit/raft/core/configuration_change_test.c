/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a leader accepts only a legal next configuration, one at a time. A
 * configuration is a log entry and is in force as soon as it is appended. */
#include <stddef.h>
#include <stdint.h>

#include "tests/lib/unit.h"
#include "tests/unit/raft/core/single_core.h"

static struct single_core s;

/* The joint configuration {1,2,3} -> {1,2,4} is committed. Nodes 1, 2 and 4
 * have saved it. */
static void given_joint(void)
{
	single_core_init_leader(&s);
	assert_int_equal(single_core_change(&s, MEMBERS(VOTERS(1, 2, 4),
							OUTGOING(1, 2, 3))),
			 0);
	single_core_save_newest(&s);
	single_core_acknowledge(&s, 2, 3);
	assert_int_equal(single_core_status(&s).commit, 3);
	single_core_acknowledge(&s, 4, 3);
}

TEST(a_change_is_an_entry_and_counts_at_once)
{
	const struct raft_action *save;
	struct raft_status st;

	single_core_init_leader(&s);
	assert_int_equal(single_core_change(&s, MEMBERS(VOTERS(1, 2, 4),
							OUTGOING(1, 2, 3))),
			 0);

	save = single_core_action(&s, RAFT_DO_SAVE, 0);
	assert_int_equal(save->save.source, RAFT_FROM_CHANGE);
	assert_int_equal(save->save.keep, 2);
	assert_int_equal(save->save.last, 3);
	assert_int_equal(
		single_core_action(&s, RAFT_DO_MEMBERS, 0)->members.index, 3);
	st = single_core_status(&s);
	assert_int_equal(st.members_index, 3);
	assert_false(st.members_committed);
	assert_true(st.joint);
	assert_false(st.leave_due);
	assert_int_equal(st.voters, 4);
	assert_int_equal(st.uncommitted_bytes, 30);
	assert_non_null(single_core_sent(&s, RAFT_APPEND, 4, 0));
	single_core_deinit(&s);
}

TEST(only_legal_successors_are_taken)
{
	const struct raft_members many = {
		.voter_count = LIMIT_VOTERS + 1,
		.voters = {1, 2, 3, 4, 5, 6, 7, 8, 9},
		.outgoing_count = 3,
		.outgoing = {1, 2, 3},
	};

	single_core_init_leader(&s);
	/* Voters change only by joint consensus, starting from the current
	 * voters. */
	assert_int_equal(single_core_change(&s, MEMBERS(VOTERS(1, 2))),
			 STATUS_INVALID);
	assert_int_equal(single_core_change(&s, MEMBERS(VOTERS(1, 2, 3, 4))),
			 STATUS_INVALID);
	assert_int_equal(
		single_core_change(&s, MEMBERS(VOTERS(1, 2), OUTGOING(1, 2))),
		STATUS_INVALID);
	assert_int_equal(single_core_change(&s, MEMBERS(VOTERS(1, 2),
							OUTGOING(1, 2, 4))),
			 STATUS_INVALID);
	/* The configuration must also be valid in itself. */
	assert_int_equal(single_core_change(&s, MEMBERS(OUTGOING(1, 2, 3))),
			 STATUS_INVALID);
	assert_int_equal(single_core_change(&s, MEMBERS(VOTERS(1, 3, 2))),
			 STATUS_INVALID);
	assert_int_equal(single_core_change(&s, MEMBERS(VOTERS(1, 2, 2),
							OUTGOING(1, 2, 3))),
			 STATUS_INVALID);
	assert_int_equal(single_core_change(&s, MEMBERS(VOTERS(0, 1),
							OUTGOING(1, 2, 3))),
			 STATUS_INVALID);
	assert_int_equal(
		single_core_change(&s, MEMBERS(VOTERS(1, 2, 3), LEARNERS(3))),
		STATUS_INVALID);
	assert_int_equal(single_core_change(&s, MEMBERS(VOTERS(1, 2),
							OUTGOING(1, 2, 3),
							LEARNERS(3))),
			 STATUS_INVALID);
	assert_int_equal(single_core_change(&s, &many), STATUS_INVALID);

	assert_null(single_core_action(&s, RAFT_DO_SAVE, 0));
	assert_int_equal(single_core_change(&s, MEMBERS(VOTERS(1, 2, 3),
							LEARNERS(4, 7))),
			 0);
	single_core_deinit(&s);
}

TEST(a_joint_configuration_leads_only_to_its_new_voters)
{
	given_joint();
	assert_int_equal(single_core_change(&s, MEMBERS(VOTERS(1, 2, 3))),
			 STATUS_INVALID);
	assert_int_equal(single_core_change(&s, MEMBERS(VOTERS(1, 2, 5),
							OUTGOING(1, 2, 4))),
			 STATUS_INVALID);
	assert_int_equal(single_core_change(&s, MEMBERS(VOTERS(1, 2, 4),
							OUTGOING(1, 2, 3))),
			 STATUS_INVALID);

	assert_int_equal(
		single_core_change(&s, MEMBERS(VOTERS(1, 2, 4), LEARNERS(3))),
		0);
	assert_false(single_core_status(&s).joint);
	single_core_deinit(&s);
}

/* tests/PITFALLS.md, 30, 32 and 38. */
TEST(every_change_has_the_same_preconditions)
{
	const struct raft_members *next = MEMBERS(VOTERS(1, 2, 3), LEARNERS(4));

	single_core_init(&s, 3, 1, 1, LOG(1));
	assert_int_equal(single_core_change(&s, next), STATUS_NOT_LEADER);
	single_core_lead(&s);
	assert_int_equal(single_core_change(&s, next), STATUS_NOT_READY);
	single_core_acknowledge(&s, 2, 2);
	assert_int_equal(single_core_change(&s, next), 0);
	single_core_save_newest(&s);
	assert_int_equal(single_core_change(&s, MEMBERS(VOTERS(1, 2, 3))),
			 STATUS_PENDING);
	single_core_acknowledge(&s, 2, 3);

	assert_int_equal(single_core_change(&s, MEMBERS(VOTERS(1, 2, 3))), 0);
	single_core_deinit(&s);
}

TEST(changes_count_against_the_bytes_allowed)
{
	const uint32_t sizes[] = {10000};
	struct raft_event ev = {.kind = RAFT_EV_PROPOSE};

	single_core_init_leader(&s);
	ev.propose.sizes = sizes;
	ev.propose.count = 1;
	assert_int_equal(single_core_step(&s, ev), 0);

	assert_int_equal(
		single_core_change(&s, MEMBERS(VOTERS(1, 2, 3), LEARNERS(4))),
		STATUS_FULL);
	single_core_deinit(&s);
}

TEST(entries_with_a_quorum_after_a_change_commit_at_once)
{
	single_core_init(&s, 2, 1, 1, LOG(1));
	single_core_lead(&s);
	single_core_acknowledge(&s, 2, 2);
	assert_int_equal(
		single_core_change(&s, MEMBERS(VOTERS(1), OUTGOING(1, 2))), 0);
	single_core_save_newest(&s);
	single_core_acknowledge(&s, 2, 3);
	assert_int_equal(single_core_propose(&s), 0);
	single_core_save_newest(&s);
	assert_int_equal(single_core_status(&s).commit, 3);
	assert_int_equal(single_core_change(&s, MEMBERS(VOTERS(1))), 0);
	assert_int_equal(single_core_status(&s).commit, 4);
	assert_null(single_core_sent(&s, RAFT_APPEND, 2, 0)); /* 2 is removed */
	single_core_save_newest(&s);

	assert_int_equal(single_core_status(&s).commit, 5);
	assert_true(single_core_status(&s).leader_lease_until == UINT64_MAX);
	single_core_deinit(&s);
}

TEST(a_remaining_member_keeps_its_progress)
{
	struct raft_peer_status peer;

	given_joint();
	assert_int_equal(
		single_core_change(&s, MEMBERS(VOTERS(1, 2, 4), LEARNERS(3))),
		0);

	assert_int_equal(raft_peer(s.core, 4, &peer), 0);
	assert_int_equal(peer.match, 3);
	assert_string_equal(peer.state, "replicate");
	assert_int_equal(raft_peer(s.core, 3, &peer), 0);
	assert_true(peer.learner);
	single_core_save_newest(&s);
	single_core_acknowledge(&s, 2, 4);
	assert_int_equal(single_core_change(&s, MEMBERS(VOTERS(1, 2, 4))), 0);
	assert_int_equal(raft_peer(s.core, 3, &peer), STATUS_NOT_FOUND);
	single_core_deinit(&s);
}
