/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a removed voter takes part until its removal is committed. If it is
 * the leader, it then transfers its leadership. */
#include <stddef.h>
#include <stdint.h>

#include "tests/lib/unit.h"
#include "tests/unit/raft/core/single_core.h"

static struct single_core s;

/* tests/PITFALLS.md, 40: the removed voter may hold the only copy of the last
 * configuration. */
TEST(a_removed_voter_stands_until_its_removal_commits)
{
	const struct raft_change without = {2, {VOTERS(2, 3)}};
	struct raft_boot boot = {
		.now = 1000,
		.hard.term = 1,
		.members = without.members,
		.members_index = 2,
		.before = {1, {VOTERS(2, 3), OUTGOING(1, 2, 3)}},
		.runs = &(const struct raft_run){1, 2},
		.run_count = 1,
		.commit = 1,
		.applied = 1,
		.fresh = true,
	};

	single_core_init(&s, 3, 1, 1, LOG(1));
	s.core = raft_init(s.core, &s.config, &boot);
	s.now = raft_deadline(s.core);
	single_core_clock(&s, 0);
	assert_int_equal(single_core_status(&s).role, RAFT_PRECANDIDATE);
	assert_non_null(single_core_sent(&s, RAFT_PREVOTE, 2, 0));

	boot.commit = 2;
	s.core = raft_init(s.core, &s.config, &boot);
	assert_true(raft_deadline(s.core) == UINT64_MAX);
	single_core_deinit(&s);
}

TEST(a_removed_candidate_does_not_count_its_own_vote)
{
	struct raft_boot boot = {
		.now = 1000,
		.hard.term = 1,
		.members = {VOTERS(2, 3)},
		.members_index = 2,
		.before = {1, {VOTERS(2, 3), OUTGOING(1, 2, 3)}},
		.runs = &(const struct raft_run){1, 2},
		.run_count = 1,
		.commit = 1,
		.applied = 1,
		.fresh = true,
	};
	struct raft_msg reply = {
		.kind = RAFT_PREVOTE_REPLY, .from = 2, .term = 2};

	single_core_init(&s, 3, 1, 1, LOG(1));
	s.core = raft_init(s.core, &s.config, &boot);
	s.now = raft_deadline(s.core);
	single_core_clock(&s, 0);
	single_core_recv(&s, reply); /* one of two */
	assert_int_equal(single_core_status(&s).role, RAFT_PRECANDIDATE);
	reply.from = 3;
	single_core_recv(&s, reply);

	assert_int_equal(single_core_status(&s).role, RAFT_CANDIDATE);
	single_core_deinit(&s);
}

/* Pitfall 40: {1,2,3} -> {2,3}. */
static void given_removed_leader(void)
{
	struct raft_event change = {.kind = RAFT_EV_CHANGE};
	struct raft_members next = {
		.voter_count = 2,
		.voters = {2, 3},
		.outgoing_count = 3,
		.outgoing = {1, 2, 3},
	};

	single_core_init_leader(&s);
	single_core_acknowledge(&s, 3, 2);
	change.change.members = &next;
	assert_int_equal(single_core_step(&s, change), 0);
	single_core_save_newest(&s);
	single_core_acknowledge(&s, 2, 3);
	single_core_acknowledge(&s, 3, 3);
	next.outgoing_count = 0;
	assert_int_equal(single_core_step(&s, change), 0);
	single_core_save_newest(&s);
	single_core_acknowledge(&s, 2, 4);
	assert_int_equal(single_core_status(&s).commit,
			 3); /* 1 does not count */
	assert_int_equal(single_core_status(&s).role, RAFT_LEADER);
}

TEST(a_removed_leader_tells_hands_over_and_resigns)
{
	size_t i, told = 0, timeout = 0;

	given_removed_leader();
	single_core_acknowledge(&s, 3, 4);

	assert_int_equal(single_core_status(&s).commit, 4);
	for (i = 0; i < s.out.count; i++) {
		const struct raft_msg *m = &s.out.actions[i].send;

		if (s.out.actions[i].kind != RAFT_DO_SEND) {
			continue;
		}
		told += m->kind == RAFT_APPEND && m->commit == 4 &&
			timeout == 0;
		timeout += m->kind == RAFT_TIMEOUT_NOW;
	}
	assert_int_equal(told, 2);
	assert_int_equal(timeout, 1);
	assert_int_equal(single_core_action(&s, RAFT_DO_ROLE, 0)->role.reason,
			 RAFT_BECAUSE_REMOVED);
	assert_true(raft_deadline(s.core) == UINT64_MAX);
	single_core_deinit(&s);
}

TEST(a_removed_leader_waits_for_a_laggard_but_not_for_ever)
{
	raft_ms until;

	given_removed_leader();
	assert_int_equal(single_core_propose(&s), 0); /* entry 5 */
	single_core_save_newest(&s);
	single_core_acknowledge(&s, 3, 4);
	assert_int_equal(single_core_status(&s).role, RAFT_LEADER);
	assert_int_not_equal(single_core_status(&s).transfer_target, 0);
	assert_int_equal(single_core_propose(&s), STATUS_PENDING);
	assert_int_equal(single_core_transfer(&s, 2), STATUS_PENDING);
	until = s.now + 600;
	while (single_core_status(&s).role == RAFT_LEADER) {
		assert_true(s.now < until);
		s.now = raft_deadline(s.core);
		single_core_clock(&s, 0);
		if (s.now < until) {
			single_core_acknowledge(&s, 2, 4);
			single_core_acknowledge(&s, 3, 4);
		}
	}

	assert_int_equal(s.now, until);
	assert_int_equal(single_core_action(&s, RAFT_DO_ROLE, 0)->role.reason,
			 RAFT_BECAUSE_REMOVED);
	single_core_deinit(&s);
}

TEST(a_removed_leaders_followers_read_and_stand)
{
	struct raft_event read = {.kind = RAFT_EV_READ};
	struct raft_boot boot = {
		.now = 1000,
		.hard.term = 2,
		.members = {.voter_count = 2, .voters = {1, 3}},
		.members_index = 1,
		.runs = &(const struct raft_run){2, 1},
		.run_count = 1,
		.commit = 1,
		.applied = 1,
		.fresh = true,
	};
	struct raft_msg reply = {
		.kind = RAFT_READ_REPLY, .from = 2, .term = 2, .pos.index = 1};

	single_core_init(&s, 3, 1, 1, LOG(1));
	s.core = raft_init(s.core, &s.config, &boot);
	single_core_append(&s, 2, (struct raft_pos){2, 1}, 1, EMPTY);
	single_core_step(&s, read);
	reply.round = single_core_sent(&s, RAFT_READ, 2, 0)->send.round;
	single_core_recv(&s, reply);
	assert_int_equal(single_core_action(&s, RAFT_DO_READ, 0)->read.index,
			 1);
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_TIMEOUT_NOW,
					       .from = 2,
					       .term = 2});

	assert_int_equal(single_core_status(&s).role, RAFT_CANDIDATE);
	single_core_deinit(&s);
}
