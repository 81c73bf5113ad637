/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a leader transfers its leadership to another voter, and keeps it if
 * the transfer fails. */
#include <stddef.h>
#include <stdint.h>

#include "tests/lib/unit.h"
#include "tests/unit/raft/core/single_core.h"

static struct single_core s;

static void timeout_now(raft_id from, raft_term term)
{
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_TIMEOUT_NOW,
					       .from = from,
					       .term = term});
}

TEST(the_target_is_told_once_it_has_everything)
{
	single_core_init_leader(&s);
	assert_int_equal(single_core_transfer(&s, 3), 0);
	assert_null(single_core_sent(&s, RAFT_TIMEOUT_NOW, 3, 0));
	assert_int_equal(single_core_status(&s).transfer_target, 3);
	assert_true(single_core_status(&s).leader_lease_until > s.now);
	single_core_acknowledge(&s, 3, 2);
	assert_non_null(single_core_sent(&s, RAFT_TIMEOUT_NOW, 3, 0));

	assert_int_equal(single_core_status(&s).leader_lease_until, 0);
	single_core_acknowledge(&s, 3, 2);
	assert_null(single_core_sent(&s, RAFT_TIMEOUT_NOW, 3, 0)); /* once */
	single_core_deinit(&s);
}

TEST(the_default_target_has_the_highest_match)
{
	single_core_init_leader(&s);
	assert_int_equal(single_core_transfer(&s, 0), 0);

	assert_non_null(single_core_sent(&s, RAFT_TIMEOUT_NOW, 2, 0));
	single_core_deinit(&s);
}

TEST(the_default_target_must_be_responsive)
{
	single_core_init_leader(&s);
	single_core_acknowledge(&s, 3, 1);
	single_core_clock(&s, 599);
	single_core_acknowledge(&s, 3, 1); /* node 3 is behind, but alive */
	single_core_clock(&s, 100);
	assert_int_equal(single_core_transfer(&s, 0), 0);

	assert_int_equal(single_core_status(&s).transfer_target, 3);
	single_core_deinit(&s);
}

TEST(proposals_are_refused_during_a_transfer)
{
	struct raft_event change = {.kind = RAFT_EV_CHANGE};
	const struct raft_members same = {.voter_count = 3,
					  .voters = {1, 2, 3}};
	struct raft_event read = {.kind = RAFT_EV_READ};

	single_core_init_leader(&s);
	single_core_transfer(&s, 3);
	assert_int_equal(single_core_propose(&s), STATUS_PENDING);
	assert_int_equal(single_core_transfer(&s, 2), STATUS_PENDING);
	change.change.members = &same;
	assert_int_equal(single_core_step(&s, change), STATUS_PENDING);
	assert_int_equal(single_core_step(&s, read), 0);

	assert_null(single_core_action(&s, RAFT_DO_SAVE, 0));
	single_core_deinit(&s);
}

TEST(refusals_say_why)
{
	single_core_init(&s, 3, 1, 1, LOG(1));
	assert_int_equal(single_core_transfer(&s, 2), STATUS_NOT_LEADER);
	single_core_lead(&s);
	assert_int_equal(single_core_transfer(&s, 2), STATUS_NOT_READY);
	single_core_acknowledge(&s, 2, 2);
	assert_int_equal(single_core_transfer(&s, 1), STATUS_NOT_FOUND);
	assert_int_equal(single_core_transfer(&s, 9), STATUS_NOT_FOUND);
	single_core_deinit(&s);

	single_core_init(&s, 1, 1, 0, LOG(1));
	single_core_clock(&s, 0);
	single_core_saved(&s, 1);
	single_core_saved(&s, 2);
	assert_int_equal(single_core_transfer(&s, 0), STATUS_NOT_FOUND);
	single_core_deinit(&s);
}

/* A leader that stops during a joint configuration hands over as usual. Its
 * successor needs both majorities, and leaves the joint configuration. */
TEST(a_joint_configuration_is_handed_over)
{
	struct raft_event change = {.kind = RAFT_EV_CHANGE};
	const struct raft_members next = {
		.voter_count = 2,
		.voters = {1, 2},
		.outgoing_count = 3,
		.outgoing = {1, 2, 3},
	};

	single_core_init_leader(&s);
	single_core_acknowledge(&s, 3, 2);
	change.change.members = &next;
	assert_int_equal(single_core_step(&s, change), 0);
	single_core_save_newest(&s);
	/* Node 3 is outgoing. */
	assert_int_equal(single_core_transfer(&s, 3), STATUS_NOT_FOUND);
	assert_int_equal(single_core_transfer(&s, 0), 0);
	assert_int_equal(single_core_status(&s).transfer_target, 2);
	assert_null(single_core_sent(&s, RAFT_TIMEOUT_NOW, 2, 0));
	single_core_acknowledge(&s, 2, 3);

	assert_non_null(single_core_sent(&s, RAFT_TIMEOUT_NOW, 2, 0));
	/* The joint configuration is committed. The next leader will leave
	 * it. */
	assert_int_equal(single_core_status(&s).commit, 3);
	assert_false(single_core_status(&s).leave_due);
	single_core_deinit(&s);
}

TEST(a_learner_is_no_target)
{
	struct raft_event change = {.kind = RAFT_EV_CHANGE};
	const struct raft_members next = {
		.voter_count = 3,
		.voters = {1, 2, 3},
		.learner_count = 1,
		.learners = {4},
	};

	single_core_init_leader(&s);
	change.change.members = &next;
	assert_int_equal(single_core_step(&s, change), 0);

	assert_int_equal(single_core_transfer(&s, 4), STATUS_NOT_FOUND);
	single_core_deinit(&s);
}

/* tests/PITFALLS.md, 60. */
TEST(a_transfer_is_aborted_after_an_election_timeout)
{
	raft_ms until;

	single_core_init_leader(&s);
	single_core_transfer(&s, 3);
	until = s.now + 600;
	while (raft_deadline(s.core) < until) {
		s.now = raft_deadline(s.core);
		single_core_clock(&s, 0);
		single_core_acknowledge(&s, 2, 2);
		assert_int_equal(single_core_propose(&s), STATUS_PENDING);
	}
	assert_int_equal(raft_deadline(s.core), until);
	s.now = until;
	single_core_clock(&s, 0);

	assert_int_equal(single_core_status(&s).role, RAFT_LEADER);
	assert_int_equal(single_core_status(&s).transfer_target, 0);
	assert_int_equal(single_core_propose(&s), 0);
	single_core_deinit(&s);
}

TEST(a_transfer_expires_without_a_timer_event)
{
	single_core_init_leader(&s);
	single_core_transfer(&s, 3);
	single_core_clock(&s, 300);
	single_core_acknowledge(&s, 2, 2);
	s.now += 300;

	assert_int_equal(single_core_propose(&s), 0);
	single_core_deinit(&s);
}

TEST(a_transfer_ends_when_the_target_disconnects)
{
	struct raft_event link = {.kind = RAFT_EV_LINK, .link.peer = 2};

	single_core_init_leader(&s);
	single_core_transfer(&s, 3);
	single_core_step(&s, link);
	assert_int_equal(single_core_status(&s).transfer_target, 3);
	link.link.peer = 3;
	single_core_step(&s, link);

	assert_int_equal(single_core_status(&s).transfer_target, 0);
	/* No RAFT_TIMEOUT_NOW was sent. */
	assert_true(single_core_status(&s).leader_lease_until > s.now);
	single_core_deinit(&s);
}

/* Pitfall 58. */
TEST(the_lease_does_not_come_back_in_this_term)
{
	struct raft_event read = {.kind = RAFT_EV_READ, .read.lease = true};
	struct raft_event link = {.kind = RAFT_EV_LINK, .link.peer = 2};
	const struct raft_action *append;

	single_core_init_leader(&s);
	single_core_transfer(&s, 2);
	single_core_step(&s, link);
	assert_int_equal(single_core_status(&s).transfer_target, 0);
	single_core_acknowledge(&s, 3, 2);
	single_core_step(&s, read);
	assert_null(single_core_action(&s, RAFT_DO_READ, 0));
	append = single_core_sent(&s, RAFT_APPEND, 3, 0);
	assert_int_equal(append->send.round, 2); /* the read needs a round */
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_APPEND_REPLY,
					       .from = 3,
					       .term = 2,
					       .pos.index = 2,
					       .last = 2,
					       .round = 2});

	assert_non_null(single_core_action(&s, RAFT_DO_READ, 0));
	assert_int_equal(single_core_status(&s).leader_lease_until, 0);
	single_core_deinit(&s);
}

TEST(the_next_term_has_its_own_lease)
{
	single_core_init_leader(&s);
	single_core_transfer(&s, 2);
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_APPEND_REPLY,
					       .from = 3,
					       .term = 3,
					       .reject = true});
	assert_int_equal(single_core_status(&s).role, RAFT_FOLLOWER);
	assert_int_equal(single_core_status(&s).transfer_target, 0);
	single_core_save_newest(&s);
	single_core_lead(&s);
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_APPEND_REPLY,
					       .from = 2,
					       .term = 4,
					       .pos.index = 3,
					       .last = 3,
					       .round = 2});

	assert_int_equal(single_core_propose(&s), 0);
	assert_true(single_core_status(&s).leader_lease_until > s.now);
	single_core_deinit(&s);
}

TEST(timeout_now_starts_a_transfer_election_at_once)
{
	const struct raft_action *vote;

	single_core_init(&s, 3, 2, 1, LOG(1));
	single_core_append(&s, 2, (struct raft_pos){1, 1}, 1, EMPTY);
	timeout_now(2, 2);

	assert_int_equal(single_core_status(&s).role, RAFT_CANDIDATE);
	assert_int_equal(single_core_status(&s).term, 3);
	assert_int_equal(single_core_action(&s, RAFT_DO_ROLE, 0)->role.reason,
			 RAFT_BECAUSE_TRANSFER);
	vote = single_core_sent(&s, RAFT_VOTE, 3, 0);
	assert_true(vote->send.transfer);
	assert_int_equal(vote->after,
			 single_core_action(&s, RAFT_DO_SAVE, 0)->save.seq);
	assert_null(single_core_sent(&s, RAFT_PREVOTE, 3, 0));
	single_core_deinit(&s);
}

/* If the target loses that election, its next one is an ordinary election. */
TEST(the_transfer_flag_ends_with_the_election)
{
	const struct raft_action *vote;

	single_core_init(&s, 3, 2, 1, LOG(1));
	single_core_append(&s, 2, (struct raft_pos){1, 1}, 1, EMPTY);
	timeout_now(2, 2);
	single_core_save_newest(&s);
	s.now = raft_deadline(s.core);
	single_core_clock(&s, 0);
	assert_false(single_core_sent(&s, RAFT_PREVOTE, 3, 0)->send.transfer);
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_PREVOTE_REPLY,
					       .from = 3,
					       .term = 4});

	vote = single_core_sent(&s, RAFT_VOTE, 3, 0);
	assert_false(vote->send.transfer);
	single_core_deinit(&s);
}

TEST(timeout_now_is_accepted_only_from_the_leader)
{
	single_core_init(&s, 3, 2, 1, LOG(1));
	timeout_now(2, 2); /* the node knows no leader yet */
	single_core_append(&s, 2, (struct raft_pos){1, 1}, 1, EMPTY);
	timeout_now(3, 2);
	timeout_now(2, 1);

	assert_int_equal(single_core_status(&s).role, RAFT_FOLLOWER);
	assert_int_equal(single_core_status(&s).counters.messages_ignored, 3);
	single_core_deinit(&s);
}

TEST(waiting_reads_of_the_target_are_answered)
{
	struct raft_event read = {.kind = RAFT_EV_READ};

	single_core_init(&s, 3, 2, 1, LOG(1));
	single_core_append(&s, 2, (struct raft_pos){1, 1}, 1, EMPTY);
	single_core_step(&s, read);
	timeout_now(2, 2);

	assert_int_equal(single_core_action(&s, RAFT_DO_READ, 0)->read.status,
			 STATUS_NOT_LEADER);
	single_core_deinit(&s);
}

/* Pitfall 59: a voter grants this vote even if it has just heard from a
 * leader or has just started. */
TEST(a_transfer_vote_is_granted_despite_the_lease)
{
	struct raft_msg vote = {
		.kind = RAFT_VOTE, .from = 3, .term = 3, .pos = {1, 1}};

	single_core_init(&s, 3, 2, 1, LOG(1));
	single_core_append(&s, 2, (struct raft_pos){1, 1}, 1, EMPTY);
	single_core_recv(&s, vote);
	assert_true(single_core_sent(&s, RAFT_VOTE_REPLY, 3, 0)->send.reject);
	vote.transfer = true;
	single_core_recv(&s, vote);
	assert_false(single_core_sent(&s, RAFT_VOTE_REPLY, 3, 0)->send.reject);

	vote.kind = RAFT_PREVOTE; /* a transfer has no pre-vote */
	vote.term = 4;
	single_core_append(&s, 3, (struct raft_pos){1, 1}, 1, EMPTY);
	single_core_recv(&s, vote);
	assert_true(
		single_core_sent(&s, RAFT_PREVOTE_REPLY, 3, 0)->send.reject);
	single_core_deinit(&s);
}

TEST(a_transfer_vote_needs_a_current_log_and_an_unused_vote)
{
	struct raft_msg vote = {.kind = RAFT_VOTE,
				.from = 3,
				.term = 3,
				.pos = {1, 1},
				.transfer = true};

	single_core_init(&s, 3, 2, 1, LOG(1, 2));
	single_core_recv(&s, vote);
	assert_true(single_core_sent(&s, RAFT_VOTE_REPLY, 3, 0)->send.reject);
	single_core_deinit(&s);

	single_core_init(&s, 3, 2, 1, LOG(1));
	single_core_recv(&s, vote);
	vote.from = 2;
	single_core_recv(&s, vote);
	assert_true(single_core_sent(&s, RAFT_VOTE_REPLY, 2, 0)->send.reject);
	single_core_deinit(&s);
}
