/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: nodes stand for election, win and step down by the rules (Raft
 * paper, section 5.2; Raft thesis, sections 6.2 and 9.6). */
#include <stddef.h>
#include <stdint.h>

#include "tests/lib/unit.h"
#include "tests/unit/raft/core/single_core.h"

static struct single_core s;

static struct raft_msg vote(raft_id from, raft_term term)
{
	return (struct raft_msg){
		.kind = RAFT_VOTE, .from = from, .term = term, .pos = {9, 9}};
}

/* Timeouts are drawn from [election_ms, 2 * election_ms). */
TEST(timeouts_lie_between_one_and_two_election_times)
{
	raft_ms least = UINT64_MAX, most = 0, timeout;
	int i;

	single_core_init(&s, 3, 1, 0, EMPTY);
	for (i = 0; i < 2000; i++) {
		s.now = raft_deadline(s.core);
		single_core_clock(&s, 0);
		timeout = raft_deadline(s.core) - s.now;
		least = timeout < least ? timeout : least;
		most = timeout > most ? timeout : most;
	}

	assert_in_range(least, 600, 610);
	assert_in_range(most, 1190, 1199);
	assert_int_equal(single_core_status(&s).term, 1); /* pre-votes only */
	single_core_deinit(&s);
}

TEST(the_lease_promise_outlives_a_change_of_term)
{
	single_core_init(&s, 3, 2, 0, EMPTY);
	single_core_append(&s, 2, (struct raft_pos){0, 0}, 0, EMPTY);
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_APPEND_REPLY,
					       .from = 3,
					       .term = 5,
					       .reject = true});
	assert_int_equal(single_core_status(&s).leader, 0);
	single_core_recv(&s, vote(3, 6));

	assert_true(single_core_sent(&s, RAFT_VOTE_REPLY, 3, 0)->send.reject);
	assert_int_equal(single_core_status(&s).term, 5);
	single_core_recv(&s, vote(2, 6)); /* the leader itself may ask */
	assert_false(single_core_sent(&s, RAFT_VOTE_REPLY, 2, 0)->send.reject);
	single_core_deinit(&s);
}

TEST(a_grant_waits_for_its_save)
{
	const struct raft_action *save, *reply;
	raft_seq seq;

	single_core_init(&s, 3, 1, 0, EMPTY);
	single_core_recv(&s, vote(3, 4));

	save = single_core_action(&s, RAFT_DO_SAVE, 0);
	assert_int_equal(save->save.hard.term, 4);
	assert_int_equal(save->save.hard.vote, 3);
	seq = save->save.seq;
	reply = single_core_sent(&s, RAFT_VOTE_REPLY, 3, 0);
	assert_false(reply->send.reject);
	assert_int_equal(reply->after, seq);

	/* A repeated request gets the same answer, whether the vote is saved or
	 * not. */
	single_core_recv(&s, vote(3, 4));
	reply = single_core_sent(&s, RAFT_VOTE_REPLY, 3, 0);
	assert_false(reply->send.reject);
	assert_int_equal(reply->after, seq);
	single_core_deinit(&s);
}

TEST(a_leader_resigns_when_its_quorum_is_silent)
{
	raft_ms since;

	single_core_init(&s, 3, 1, 0, EMPTY);
	single_core_lead(&s);
	since = s.now;
	while (single_core_status(&s).role == RAFT_LEADER) {
		assert_true(s.now < since + 600);
		s.now = raft_deadline(s.core);
		single_core_clock(&s, 0);
	}

	assert_int_equal(s.now, since + 600);
	assert_int_equal(single_core_action(&s, RAFT_DO_ROLE, 0)->role.reason,
			 RAFT_BECAUSE_NO_QUORUM);
	assert_null(single_core_sent(&s, RAFT_APPEND, 2, 0));
	single_core_deinit(&s);
}

TEST(data_that_arrives_delays_the_resignation_briefly)
{
	struct raft_event ev = {.kind = RAFT_EV_DATA_ARRIVED,
				.data_arrived.peer = 2};
	raft_ms since;

	single_core_init(&s, 3, 1, 0, EMPTY);
	single_core_lead(&s);
	since = s.now;
	while (single_core_status(&s).role == RAFT_LEADER) {
		assert_true(s.now < since + 2400);
		assert_true(s.now < since + 600 ||
			    single_core_status(&s).voters_heard == 1);
		s.now += 100;
		ev.data_arrived.when = s.now;
		single_core_step(&s, ev);
	}

	assert_int_equal(s.now, since + 2400);
	single_core_deinit(&s);
}

TEST(a_paused_leader_takes_no_proposal)
{
	const uint32_t size = 1;
	struct raft_event ev = {.kind = RAFT_EV_PROPOSE};

	single_core_init(&s, 3, 1, 0, EMPTY);
	single_core_lead(&s);
	ev.propose.sizes = &size;
	ev.propose.count = 1;
	s.now += 600;

	assert_int_equal(single_core_step(&s, ev), STATUS_NOT_LEADER);
	assert_null(single_core_action(&s, RAFT_DO_SAVE, 0));
	single_core_deinit(&s);
}

TEST(a_stalled_disk_grants_no_prevote_and_does_not_stand)
{
	single_core_init(&s, 3, 1, 0, EMPTY);
	single_core_append(&s, 2, (struct raft_pos){0, 0}, 0, EMPTY);
	single_core_clock(&s, 4000);
	assert_true(single_core_status(&s).disk_stalled);
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_PREVOTE,
					       .from = 3,
					       .term = 9,
					       .pos = {9, 9}});

	assert_true(
		single_core_sent(&s, RAFT_PREVOTE_REPLY, 3, 0)->send.reject);
	assert_int_equal(single_core_status(&s).role, RAFT_FOLLOWER);
	single_core_saved(&s, 1);
	assert_false(single_core_status(&s).disk_stalled);
	single_core_deinit(&s);
}

/* tests/PITFALLS.md, 13: the node may be a member without knowing it yet. */
TEST(an_observer_votes_and_follows_but_does_not_stand)
{
	struct raft_boot boot = {.now = 1000, .fresh = true};
	const struct raft_action *reply;

	single_core_init(&s, 3, 1, 0, EMPTY);
	boot.members.voter_count = 2;
	boot.members.voters[0] = 2;
	boot.members.voters[1] = 3;
	s.core = raft_init(s.core, &s.config, &boot);
	single_core_recv(&s, vote(3, 4));
	reply = single_core_sent(&s, RAFT_VOTE_REPLY, 3, 0);
	assert_false(reply->send.reject);
	assert_int_equal(reply->after, 1);
	single_core_append(&s, 4, (struct raft_pos){0, 0}, 0, LOG(4));
	reply = single_core_sent(&s, RAFT_APPEND_REPLY, 2, 1);
	assert_int_equal(reply->send.pos.index, 1);

	assert_int_equal(single_core_status(&s).leader, 2);
	single_core_saved(&s, 2);
	s.now = raft_deadline(s.core);
	single_core_clock(&s, 0);
	assert_int_equal(single_core_status(&s).role, RAFT_FOLLOWER);
	/* The node only forgets its leader. */
	assert_int_equal(single_core_status(&s).leader, 0);
	assert_true(raft_deadline(s.core) == UINT64_MAX);
	single_core_deinit(&s);
}

/* A node that is not a member sends a vote, an acknowledgment and a read. */
TEST(answers_of_non_members_do_not_count)
{
	const enum raft_msg_kind kinds[] = {RAFT_PREVOTE_REPLY, RAFT_VOTE_REPLY,
					    RAFT_APPEND_REPLY, RAFT_READ,
					    RAFT_READ_REPLY};
	size_t i;

	single_core_init(&s, 3, 1, 0, EMPTY);
	for (i = 0; i < COUNT_OF(kinds); i++) {
		single_core_recv(&s, (struct raft_msg){.kind = kinds[i],
						       .from = 9,
						       .term = 4,
						       .pos.term = 7,
						       .reject = true});
	}

	assert_int_equal(s.out.count, 0);
	assert_int_equal(single_core_status(&s).term, 1);
	assert_int_equal(single_core_status(&s).counters.messages_ignored, i);
	single_core_deinit(&s);
}
