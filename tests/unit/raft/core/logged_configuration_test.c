/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a node's configuration follows its log. It changes when entries are
 * appended or truncated, and is recovered at a start. */
#include <stddef.h>
#include <stdint.h>

#include "tests/lib/unit.h"
#include "tests/unit/raft/core/single_core.h"

static struct single_core s;

TEST(a_follower_takes_the_newest_of_a_message)
{
	const struct raft_change changes[] = {
		{2, {VOTERS(1, 2, 3), LEARNERS(4)}},
		{4, {VOTERS(1, 2, 4), OUTGOING(1, 2, 3)}},
	};

	single_core_init(&s, 3, 1, 1, LOG(1));
	single_core_append_changes(&s, LOG(1, 1, 1), changes, 2);

	assert_int_equal(
		single_core_action(&s, RAFT_DO_MEMBERS, 0)->members.index, 4);
	assert_null(single_core_action(&s, RAFT_DO_MEMBERS, 1));
	assert_int_equal(raft_members(s.core)->outgoing_count, 3);
	single_core_deinit(&s);
}

TEST(a_copy_of_a_message_changes_nothing)
{
	const struct raft_change joint = {2,
					  {VOTERS(1, 2, 4), OUTGOING(1, 2, 3)}};

	single_core_init(&s, 3, 1, 1, LOG(1));
	single_core_append_changes(&s, LOG(1, 1), &joint, 1);
	single_core_append_changes(&s, LOG(1), &joint, 1);

	assert_null(single_core_action(&s, RAFT_DO_MEMBERS, 0));
	assert_int_equal(single_core_status(&s).members_index, 2);
	single_core_deinit(&s);
}

/* tests/PITFALLS.md, 33: the previous configuration is in force again. A later one at
 * the same index is a different configuration. */
TEST(a_truncated_configuration_is_out_of_force)
{
	const struct raft_change first = {2,
					  {VOTERS(1, 2, 4), OUTGOING(1, 2, 3)}};
	const struct raft_change second = {2, {VOTERS(1, 2, 3), LEARNERS(9)}};

	single_core_init(&s, 3, 1, 1, LOG(1));
	single_core_append_changes(&s, LOG(1), &first, 1);
	single_core_append_changes(&s, LOG(2), nullptr, 0);
	assert_int_equal(
		single_core_action(&s, RAFT_DO_MEMBERS, 0)->members.index, 0);
	assert_int_equal(raft_members(s.core)->outgoing_count, 0);
	assert_int_equal(raft_members(s.core)->voter_count, 3);
	single_core_append_changes(&s, LOG(3), &first, 1);
	single_core_append_changes(&s, LOG(4), &second, 1);

	assert_int_equal(
		single_core_action(&s, RAFT_DO_MEMBERS, 0)->members.index, 2);
	assert_int_equal(raft_members(s.core)->outgoing_count, 0);
	assert_int_equal(raft_members(s.core)->learners[0], 9);
	single_core_deinit(&s);
}

/* The second newest configuration is committed, so no leader can truncate
 * it. */
TEST(no_message_cuts_two_configurations)
{
	const struct raft_change changes[] = {
		{2, {VOTERS(1, 2, 3), LEARNERS(4)}},
		{3, {VOTERS(1, 2, 4), OUTGOING(1, 2, 3)}},
	};

	single_core_init(&s, 3, 1, 1, LOG(1));
	single_core_append_changes(&s, LOG(1, 1), changes, 2);
	single_core_append_changes(&s, LOG(2), nullptr, 0);

	assert_int_equal(single_core_status(&s).last, 3);
	assert_int_equal(single_core_status(&s).counters.messages_ignored, 1);
	single_core_deinit(&s);
}

TEST(unsound_configurations_are_ignored)
{
	const struct raft_change none = {2, {.voter_count = 0}};
	const struct raft_change outside = {9, {VOTERS(1, 2, 3)}};
	const struct raft_change twice[] = {{2, {VOTERS(1, 2, 3)}},
					    {2, {VOTERS(1, 2)}}};

	single_core_init(&s, 3, 1, 1, LOG(1));
	single_core_append_changes(&s, LOG(1), &none, 1);
	single_core_append_changes(&s, LOG(1), &outside, 1);
	single_core_append_changes(&s, LOG(1), twice, 2);

	assert_int_equal(single_core_status(&s).last, 1);
	assert_int_equal(single_core_status(&s).counters.messages_ignored, 3);
	single_core_deinit(&s);
}

TEST(boot_knows_the_configurations_of_the_log)
{
	struct raft_boot boot = {
		.now = 1000,
		.hard.term = 1,
		.members = {VOTERS(1, 2, 4), OUTGOING(1, 2, 3)},
		.members_index = 2,
		.before = {1, {VOTERS(1, 2, 3)}},
		.runs = &(const struct raft_run){1, 2},
		.run_count = 1,
		.commit = 1,
		.applied = 1,
	};

	single_core_init(&s, 3, 1, 1, LOG(1));
	s.core = raft_init(s.core, &s.config, &boot);
	assert_true(single_core_status(&s).joint);
	single_core_append_changes(&s, LOG(2), nullptr, 0);

	assert_int_equal(
		single_core_action(&s, RAFT_DO_MEMBERS, 0)->members.index, 1);
	assert_false(single_core_status(&s).joint);
	single_core_deinit(&s);
}

/* Pitfall 63, for a node that has become the only voter. The previous leader
 * may still answer reads under a lease that this node acknowledged. */
TEST(a_new_sole_voter_waits_after_a_restart)
{
	struct raft_run runs[] = {{2, 9}, {3, 12}};
	struct raft_boot boot = {
		.now = 1000,
		.hard = {2, 1},
		.members = {VOTERS(1)},
		.members_index = 9,
		.before = {8, {VOTERS(1), OUTGOING(1, 2)}},
		.runs = runs,
		.run_count = 1,
		.commit = 8,
		.applied = 8,
	};

	single_core_init(&s, 1, 1, 1, LOG(1));
	s.core = raft_init(s.core, &s.config, &boot);
	assert_true(raft_deadline(s.core) >= 1600);

	/* The log shows that this node has led since, in T3. */
	boot.hard.term = 3;
	boot.run_count = 2;
	s.core = raft_init(s.core, &s.config, &boot);
	assert_int_equal(raft_deadline(s.core), 1000);

	/* With this vote, another node may have been the leader of T3. */
	boot.hard.vote = 2;
	s.core = raft_init(s.core, &s.config, &boot);
	assert_true(raft_deadline(s.core) >= 1600);
	single_core_deinit(&s);
}

/* The node still follows a leader and is that leader's whole majority.
 * Completing a save must not make it start an election. */
TEST(an_only_voter_does_not_stand_against_its_leader)
{
	const struct raft_change alone = {3, {VOTERS(1)}};

	single_core_init(&s, 2, 1, 1, LOG(1));
	single_core_append_changes(&s, LOG(1, 1), &alone, 1);
	single_core_save_newest(&s);
	single_core_clock(&s, 0);
	assert_int_equal(single_core_status(&s).role, RAFT_FOLLOWER);
	assert_true(raft_deadline(s.core) >= s.now + 600);

	s.now = raft_deadline(s.core);
	single_core_clock(&s, 0);
	assert_int_equal(single_core_status(&s).role, RAFT_CANDIDATE);
	single_core_deinit(&s);
}

/* The node's promise still holds after it has forgotten its leader. So a save
 * must not start an election then either. */
TEST(an_only_voter_keeps_its_promise)
{
	const struct raft_change alone = {3, {VOTERS(1), LEARNERS(3)}};
	struct raft_status st;

	single_core_init(&s, 2, 1, 1, LOG(1));
	single_core_append_changes(&s, LOG(1, 1), &alone, 1);
	single_core_save_newest(&s);
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_APPEND_REPLY,
					       .from = 3,
					       .term = 7,
					       .reject = true});
	single_core_save_newest(&s);
	single_core_clock(&s, 0);

	st = single_core_status(&s);
	assert_int_equal(st.term, 7);
	assert_int_equal(st.leader, 0);
	assert_int_equal(st.role, RAFT_FOLLOWER);
	single_core_deinit(&s);
}
