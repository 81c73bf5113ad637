/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a node that was restored from an image and has lost acknowledged
 * entries does not lead. It votes for no candidate that lacks those entries. */
#include <stddef.h>
#include <stdint.h>

#include "base/mem.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/core/single_core.h"

static struct single_core s;

/* Node 1 of `voters`, restarted in T3 with entries 1 ... 3. */
static void given_disk(uint32_t voters, bool old, bool is_copy)
{
	static const struct raft_run runs[] = {{1, 2}, {3, 3}};
	static const uint32_t sizes[] = {10, 10, 10};
	struct raft_boot boot = {
		.hard = {.term = 3},
		.members = {.voter_count = voters, .voters = {1, 2, 3, 4, 5}},
		.runs = runs,
		.run_count = 2,
		.sizes = sizes,
		.size_count = 3,
		.old = old,
		.is_copy = is_copy,
	};

	single_core_init(&s, voters, 3, 0, LOG(1, 1, 3));
	boot.now = s.now;
	s.core = raft_init(s.core, &s.config, &boot);
}

static void given_restart(uint32_t voters, bool old)
{
	given_disk(voters, old, false);
}

static void connect(raft_id peer, struct raft_greeting greeting)
{
	struct raft_event ev = {.kind = RAFT_EV_LINK};

	ev.link.peer = peer;
	ev.link.up = true;
	ev.link.greeting = greeting;
	single_core_step(&s, ev);
}

/* 2 knows that this node acknowledged entry 9 of T3, in T3. */
static void given_acked_index(void)
{
	connect(2, (struct raft_greeting){.term = 3,
					  .last = {3, 5},
					  .acked_index = {1, 3, {3, 9}}});
}

static bool is_granted(enum raft_msg_kind kind, raft_term term,
		       struct raft_pos pos)
{
	enum raft_msg_kind reply =
		kind == RAFT_VOTE ? RAFT_VOTE_REPLY : RAFT_PREVOTE_REPLY;

	single_core_recv(
		&s, (struct raft_msg){
			    .kind = kind, .from = 2, .term = term, .pos = pos});
	return !single_core_sent(&s, reply, 2, 0)->send.reject;
}

static void wait_quiet(void)
{
	single_core_clock(&s, s.config.election_ms);
}

TEST(row_64_a_rolled_back_node_does_not_stand)
{
	given_restart(3, false);
	given_acked_index();
	assert_int_equal(single_core_status(&s).lost.index, 9);
	single_core_clock(&s, 10 * (raft_ms)s.config.election_ms);
	assert_int_equal(single_core_status(&s).role, RAFT_FOLLOWER);
	single_core_deinit(&s);
}

TEST(row_64_a_rolled_back_node_votes_only_for_complete_logs)
{
	given_restart(3, false);
	given_acked_index();
	connect(3, (struct raft_greeting){.term = 3});
	wait_quiet();
	assert_false(is_granted(RAFT_PREVOTE, 4, (struct raft_pos){3, 8}));
	assert_false(is_granted(RAFT_VOTE, 4, (struct raft_pos){3, 8}));
	assert_true(is_granted(RAFT_PREVOTE, 5, (struct raft_pos){3, 9}));
	assert_true(is_granted(RAFT_VOTE, 5, (struct raft_pos){3, 9}));
	single_core_deinit(&s);
}

/* Only the candidate knows of the lost entry, and its own log lacks it too. */
TEST(a_vote_request_carries_an_acked_index)
{
	struct raft_msg ask = {
		.kind = RAFT_VOTE,
		.from = 2,
		.term = 4,
		.pos = {3, 8},
		.acked_index = {1, 3, {3, 9}},
	};

	given_restart(3, false);
	wait_quiet();
	single_core_recv(&s, ask);
	assert_true(single_core_sent(&s, RAFT_VOTE_REPLY, 2, 0)->send.reject);
	single_core_deinit(&s);
}

TEST(a_candidate_withdraws_when_told_of_its_rollback)
{
	given_restart(3, false);
	single_core_clock(&s, 2 * (raft_ms)s.config.election_ms);
	assert_int_equal(single_core_status(&s).role, RAFT_PRECANDIDATE);
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_PREVOTE_REPLY,
					       .from = 2,
					       .term = 4,
					       .acked_index = {1, 3, {3, 9}}});
	assert_int_equal(single_core_status(&s).role, RAFT_FOLLOWER);
	single_core_deinit(&s);
}

TEST(it_is_a_normal_member_once_its_log_is_back)
{
	given_restart(3, false);
	given_acked_index();
	connect(3, (struct raft_greeting){.term = 3});
	single_core_clock(&s, 2 * (raft_ms)s.config.election_ms);
	single_core_append(&s, 3, (struct raft_pos){3, 3}, 0,
			   LOG(3, 3, 3, 3, 3));
	assert_int_equal(single_core_status(&s).lost.index, 9);
	single_core_append(&s, 3, (struct raft_pos){3, 8}, 0, LOG(3));
	assert_int_equal(single_core_status(&s).lost.index, 0);
	single_core_saved(&s, 1);
	single_core_saved(&s, 2);
	single_core_clock(&s, 2 * (raft_ms)s.config.election_ms);
	assert_int_equal(single_core_status(&s).role, RAFT_PRECANDIDATE);
	single_core_deinit(&s);
}

/* The acked index of node 2 is from T2 and the disk is from T3. So the log was
 * truncated since. */
TEST(a_log_that_was_cut_has_lost_nothing)
{
	given_restart(3, false);
	connect(2, (struct raft_greeting){.acked_index = {1, 2, {2, 9}}});
	assert_int_equal(single_core_status(&s).lost.index, 0);
	/* The same holds if the leader of T4 truncates the log in this run. */
	single_core_append(&s, 4, (struct raft_pos){1, 2}, 0, LOG(2));
	connect(3, (struct raft_greeting){.acked_index = {1, 3, {3, 3}}});
	assert_int_equal(single_core_status(&s).last, 3);
	assert_int_equal(single_core_status(&s).lost.index, 0);
	single_core_deinit(&s);
}

TEST(a_leader_rolled_back_with_its_memory_resigns)
{
	single_core_init(&s, 3, 1, 1, LOG(1));
	single_core_lead(&s);
	connect(3, (struct raft_greeting){.acked_index = {1, 2, {2, 9}}});
	assert_int_equal(single_core_status(&s).role, RAFT_FOLLOWER);
	assert_int_equal(single_core_action(&s, RAFT_DO_ROLE, 0)->role.reason,
			 RAFT_BECAUSE_WENT_BACK);
	single_core_deinit(&s);
}

TEST(a_loss_is_known_to_the_next_start)
{
	struct raft_acked_index acked_indexes[LIMIT_PEERS];

	given_restart(3, false);
	given_acked_index();
	single_core_append(&s, 7, (struct raft_pos){3, 3}, 0, LOG(3));
	assert_int_equal(raft_acked_indexes(s.core, acked_indexes), 1);
	assert_int_equal(acked_indexes[0].id, 1);
	/* The next start is in no later term. */
	assert_int_equal(acked_indexes[0].term, 7);
	assert_int_equal(acked_indexes[0].pos.index, 9);
	single_core_deinit(&s);
}

/* Term 7 is on the disk. A crash would lose the entries again, and an acked index
 * of term 3 would then have no effect. */
TEST(a_loss_is_kept_until_the_entries_are_durable)
{
	struct raft_acked_index acked_indexes[LIMIT_PEERS];

	given_restart(3, false);
	given_acked_index();
	single_core_clock(&s, 2 * (raft_ms)s.config.election_ms);
	single_core_append(&s, 7, POS(3, 3), 0, EMPTY);
	single_core_save_newest(&s);
	single_core_append(&s, 7, POS(3, 3), 0, LOG(3, 3, 3, 3, 3, 3));
	assert_int_equal(single_core_status(&s).last, 9);
	assert_int_equal(raft_acked_indexes(s.core, acked_indexes), 1);
	assert_int_equal(acked_indexes[0].term, 7);

	single_core_save_newest(&s);
	assert_int_equal(raft_acked_indexes(s.core, acked_indexes), 1);
	assert_int_equal(acked_indexes[0].term, 3);
	single_core_deinit(&s);
}

/* The leader of term 8 replaces entry 10 while none of the entries is durable. */
TEST(a_truncation_does_not_make_up_for_a_loss)
{
	struct raft_acked_index acked_indexes[LIMIT_PEERS];

	given_restart(3, false);
	given_acked_index();
	single_core_clock(&s, 2 * (raft_ms)s.config.election_ms);
	single_core_append(&s, 7, POS(3, 3), 0, EMPTY);
	single_core_save_newest(&s);
	single_core_append(&s, 7, POS(3, 3), 0, LOG(3, 3, 3, 3, 3, 3, 7));
	single_core_append(&s, 8, POS(3, 9), 0, LOG(8));
	assert_int_equal(single_core_status(&s).saved, 3);
	assert_int_equal(raft_acked_indexes(s.core, acked_indexes), 1);
	assert_int_equal(acked_indexes[0].term, 8);
	single_core_deinit(&s);
}

/* The reply to the leader of term 4 waits for a save, and is sent even though the
 * entry has been replaced by then. */
TEST(an_entry_that_was_cut_before_its_save_is_no_loss)
{
	given_restart(3, false);
	single_core_append(&s, 4, POS(3, 3), 0, LOG(4));
	single_core_append(&s, 5, POS(3, 3), 0, LOG(3));
	single_core_save_newest(&s);
	connect(3, (struct raft_greeting){.acked_index = {1, 4, {4, 4}}});
	assert_int_equal(single_core_status(&s).lost.index, 0);
	single_core_deinit(&s);
}

/* The node has learned of a loss in term 1, and has restarted in term 3. Node 3
 * knows that it has lost even more. */
TEST(a_further_acked_index_does_not_hide_a_loss)
{
	static const struct raft_acked_index saved = {1, 3, {1, 5}};
	struct raft_boot boot = {
		.hard = {.term = 3},
		.members = {VOTERS(1, 2, 3)},
		.acked_indexes = &saved,
		.acked_index_count = 1,
	};

	single_core_init(&s, 3, 3, 0, EMPTY);
	boot.now = s.now;
	s.core = raft_init(s.core, &s.config, &boot);
	connect(3, (struct raft_greeting){.acked_index = {1, 1, {1, 9}}});
	single_core_clock(&s, 60000);
	assert_false(is_granted(RAFT_VOTE, 4, POS(1, 4)));
	assert_false(is_granted(RAFT_VOTE, 5, POS(1, 8)));
	assert_true(is_granted(RAFT_VOTE, 6, POS(1, 9)));
	single_core_deinit(&s);
}

/* --- The leader's part ---------------------------------------------------- */

static void acknowledge(raft_id from, raft_index match)
{
	single_core_recv(&s,
			 (struct raft_msg){.kind = RAFT_APPEND_REPLY,
					   .from = from,
					   .term = single_core_status(&s).term,
					   .pos.index = match,
					   .last = match,
					   .round = 1});
}

TEST(heartbeats_spread_what_members_acknowledged)
{
	raft_index told[4] = {};

	single_core_init(&s, 3, 1, 1, LOG(1));
	single_core_lead(&s); /* entry 2 */
	acknowledge(2, 2);
	acknowledge(3, 1);
	for (int i = 0; i < 3; i++) {
		const struct raft_action *action;

		single_core_clock(&s, s.config.heartbeat_ms);
		action = single_core_sent(&s, RAFT_APPEND, 2, 0);
		assert_non_null(action);
		told[action->send.acked_index.id] =
			action->send.acked_index.pos.index;
		acknowledge(2, 2);
	}
	assert_int_equal(told[1], 2);
	assert_int_equal(told[2], 2);
	assert_int_equal(told[3], 1);
	single_core_deinit(&s);
}

TEST(a_leader_that_resigned_still_knows)
{
	single_core_init(&s, 3, 1, 1, LOG(1));
	single_core_lead(&s);
	acknowledge(2, 2);
	single_core_clock(&s, 10 * (raft_ms)s.config.election_ms);
	assert_int_not_equal(single_core_status(&s).role, RAFT_LEADER);
	assert_int_equal(raft_acked_index_of(s.core, 2).pos.index, 2);
	assert_int_equal(raft_acked_index_of(s.core, 2).term, 2);
	single_core_deinit(&s);
}

TEST(a_leader_that_compacted_still_knows)
{
	single_core_init_leader(&s);
	single_core_propose(&s);
	single_core_save_newest(&s);
	single_core_acknowledge(&s, 3, 3);
	single_core_step(&s, (struct raft_event){.kind = RAFT_EV_APPLIED,
						 .applied.index = 3});
	single_core_step(
		&s, (struct raft_event){.kind = RAFT_EV_COMPACTED,
					.compacted = {.index = 3, .term = 2}});
	assert_int_equal(raft_acked_index_of(s.core, 2).pos.index, 2);
	single_core_deinit(&s);
}

/* --- An old disk ---------------------------------------------------------- */

static const struct raft_greeting plain = {.term = 3, .last = {3, 3}};

TEST(an_old_disk_waits_for_every_voter)
{
	given_restart(3, true);
	connect(2, plain);
	wait_quiet();
	assert_false(is_granted(RAFT_PREVOTE, 4, (struct raft_pos){3, 3}));
	single_core_clock(&s, s.config.election_ms);
	assert_int_equal(single_core_status(&s).role, RAFT_FOLLOWER);
	connect(3, plain); /* its election timeout has long expired */
	assert_int_equal(single_core_status(&s).role, RAFT_PRECANDIDATE);
	assert_true(is_granted(RAFT_PREVOTE, 4, (struct raft_pos){3, 3}));
	single_core_deinit(&s);
}

TEST(an_old_disk_goes_on_without_those_who_never_come)
{
	given_restart(3, true);
	connect(2, plain);
	single_core_clock(&s, 59999);
	assert_true(single_core_status(&s).awaits_voters);
	assert_int_equal(single_core_status(&s).role, RAFT_FOLLOWER);
	assert_int_equal(raft_deadline(s.core), s.now + 1);
	single_core_clock(&s, 1);
	assert_false(single_core_status(&s).awaits_voters);
	assert_int_equal(single_core_status(&s).role, RAFT_PRECANDIDATE);
	single_core_deinit(&s);
}

/* The disk may have lost more entries than node 2 knows of. */
TEST(a_rolled_back_node_waits_for_every_voter)
{
	given_restart(3, false);
	given_acked_index();
	single_core_clock(&s, 59999);
	assert_false(is_granted(RAFT_PREVOTE, 4, (struct raft_pos){3, 9}));
	connect(3, plain);
	assert_true(is_granted(RAFT_PREVOTE, 4, (struct raft_pos){3, 9}));
	single_core_deinit(&s);
}

/* Node 3 has an entry that no acked index covers. This node may have
 * acknowledged it. */
TEST(an_old_disk_votes_for_the_longest_log_it_has_met)
{
	given_restart(3, true);
	connect(2, plain);
	connect(3, (struct raft_greeting){.term = 6, .last = {3, 4}});
	wait_quiet();
	assert_false(is_granted(RAFT_VOTE, 7, (struct raft_pos){3, 3}));
	assert_false(is_granted(RAFT_VOTE, 6, (struct raft_pos){3, 4}));
	assert_true(is_granted(RAFT_VOTE, 8, (struct raft_pos){3, 4}));
	single_core_deinit(&s);
}

/* The node may have led or voted in T4. */
TEST(an_old_disk_does_not_stand_in_a_forgotten_term)
{
	given_restart(3, true);
	connect(2, plain);
	connect(3, (struct raft_greeting){.term = 4, .last = {3, 3}});
	single_core_clock(&s, 2 * (raft_ms)s.config.election_ms);
	assert_int_equal(single_core_status(&s).role, RAFT_PRECANDIDATE);
	assert_int_equal(single_core_status(&s).term, 4);
	assert_int_equal(single_core_sent(&s, RAFT_PREVOTE, 2, 0)->send.term,
			 5);
	single_core_deinit(&s);
}

/* Node 3 may have led in T4, with the vote that this node has forgotten. */
TEST(a_late_heartbeat_does_not_end_the_wait_for_a_voter)
{
	given_restart(3, true);
	connect(2, plain);
	single_core_clock(&s, 2 * (raft_ms)s.config.election_ms);
	single_core_append(&s, 3, (struct raft_pos){3, 3}, 0,
			   (const raft_term[]){0});
	single_core_clock(&s, 2 * (raft_ms)s.config.election_ms);
	assert_int_equal(single_core_status(&s).role, RAFT_FOLLOWER);
	assert_false(is_granted(RAFT_VOTE, 4, (struct raft_pos){3, 3}));
	single_core_deinit(&s);
}

/* This node may have committed entry 4 early. Its leader, node 3, has no acked
 * index for that if the acknowledgment was lost. */
TEST(an_old_disk_waits_until_it_has_caught_up)
{
	given_restart(3, true);
	connect(2, plain);
	connect(3, (struct raft_greeting){.term = 3, .last = {3, 4}});
	single_core_clock(&s, 2 * (raft_ms)s.config.election_ms);
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_APPEND,
					       .from = 3,
					       .term = 3,
					       .pos = {3, 3},
					       .last = 3});
	assert_int_equal(single_core_status(&s).leader, 3);
	wait_quiet();
	assert_false(is_granted(RAFT_VOTE, 4, (struct raft_pos){3, 3}));
	assert_true(is_granted(RAFT_VOTE, 5, (struct raft_pos){3, 4}));
	single_core_deinit(&s);
}

/* The same with an image that is too new to be noticed. Node 3 has stepped down. */
TEST(a_restarted_node_votes_only_for_logs_with_an_open_offer)
{
	given_restart(3, false);
	connect(3, (struct raft_greeting){
			   .term = 3, .last = {3, 5}, .open_offer = {3, 4}});
	single_core_clock(&s, 2 * (raft_ms)s.config.election_ms);
	assert_int_equal(single_core_status(&s).role, RAFT_FOLLOWER);
	assert_false(is_granted(RAFT_PREVOTE, 4, (struct raft_pos){3, 3}));
	assert_true(is_granted(RAFT_PREVOTE, 4, (struct raft_pos){3, 4}));
	/* It may have lost nothing, and node 3 may be gone. */
	assert_int_equal(raft_deadline(s.core), 11000);
	single_core_clock(&s, 11000 - s.now);
	assert_int_equal(single_core_status(&s).role, RAFT_PRECANDIDATE);
	single_core_deinit(&s);
}

TEST(a_disk_stays_old_until_the_entries_are_durable)
{
	raft_seq seq;

	given_restart(3, true);
	connect(2, (struct raft_greeting){.term = 3, .last = {3, 4}});
	connect(3, plain);
	single_core_clock(&s, 2 * (raft_ms)s.config.election_ms);
	single_core_append(&s, 3, POS(3, 3), 0, LOG(3));
	seq = single_core_action(&s, RAFT_DO_SAVE, 0)->save.seq;
	single_core_append(&s, 3, POS(3, 4), 0, EMPTY);
	assert_false(single_core_status(&s).is_disk_current);

	single_core_saved(&s, seq);
	single_core_append(&s, 3, POS(3, 4), 0, EMPTY);
	assert_true(single_core_status(&s).is_disk_current);
	single_core_deinit(&s);
}

/* The node may have voted in term 4, and its wait has run out. */
TEST(a_disk_stays_old_while_it_could_vote_twice)
{
	given_restart(3, true);
	connect(2, (struct raft_greeting){.term = 4, .last = {4, 4}});
	single_core_clock(&s, 60000);
	single_core_append(&s, 4, POS(3, 3), 0, LOG(4));
	assert_int_equal(single_core_status(&s).leader, 2);
	assert_false(single_core_status(&s).is_disk_current);

	single_core_save_newest(&s);
	assert_true(single_core_status(&s).is_disk_current);
	single_core_deinit(&s);
}

/* --- Leaders that may have been replaced (voter_wait.h, VW2 and VW3) ------ */

/* Node 2 leads in T3 and sends entries 4 and 5 with an offer. Return the last reply. */
static struct raft_msg reply_to_entries(raft_index commit)
{
	static const struct raft_run run = {3, 5};
	static const uint32_t sizes[] = {10, 10};
	struct raft_event ev = {.kind = RAFT_EV_RECV};
	const struct raft_action *later;

	ev.recv.msg = (struct raft_msg){.kind = RAFT_APPEND,
					.from = 2,
					.to = 1,
					.term = 3,
					.pos = {3, 3},
					.last = 5,
					.commit = commit,
					.offer.index = 5,
					.round = 7};
	ev.recv.runs = &run;
	ev.recv.run_count = 1;
	ev.recv.sizes = sizes;
	single_core_step(&s, ev);
	later = single_core_sent(&s, RAFT_APPEND_REPLY, 2, 1);
	return later != nullptr
		       ? later->send
		       : single_core_sent(&s, RAFT_APPEND_REPLY, 2, 0)->send;
}

/* Does this node confirm a heartbeat of node 2, which has committed up to `commit`? */
static bool confirms(raft_index commit)
{
	struct raft_status status = single_core_status(&s);

	single_core_recv(
		&s, (struct raft_msg){.kind = RAFT_APPEND,
				      .from = 2,
				      .term = 3,
				      .pos = {raft_term_at(s.core, status.last),
					      status.last},
				      .last = status.last,
				      .commit = commit,
				      .round = 7});
	return single_core_sent(&s, RAFT_APPEND_REPLY, 2, 0)->send.round == 7;
}

/* This node may have voted in T4 for node 3. Node 2 need not know of that leader. */
TEST(row_64_an_old_disk_does_not_answer_a_replaced_leader)
{
	struct raft_msg reply;

	given_restart(3, true);
	connect(2, plain);
	reply = reply_to_entries(4);
	assert_false(reply.reject);
	assert_int_equal(reply.last, 5);
	assert_int_equal(reply.pos.index, 4);
	assert_int_equal(reply.round, 0);
	assert_false(reply.takes_offers);
	single_core_save_newest(&s);
	assert_int_equal(single_core_status(&s).commit, 4);
	single_core_deinit(&s);
}

TEST(a_normal_restart_counts_at_once)
{
	struct raft_msg reply;

	given_restart(3, false);
	reply = reply_to_entries(4);
	assert_int_equal(reply.pos.index, 5);
	assert_int_equal(reply.round, 7);
	assert_true(reply.takes_offers);
	single_core_save_newest(&s);
	assert_int_equal(single_core_status(&s).commit, 5);
	single_core_deinit(&s);
}

/* The entries that it lacks may name another voter. */
TEST(an_old_disk_counts_with_all_voters_and_the_log)
{
	given_restart(3, true);
	connect(2, (struct raft_greeting){
			   .term = 3, .last = {3, 5}, .members_index = 4});
	assert_false(confirms(3));
	connect(3, plain);
	assert_false(confirms(4));
	assert_int_equal(reply_to_entries(4).pos.index, 5);
	assert_true(confirms(5));
	single_core_deinit(&s);
}

/* Otherwise a leader that needs this node would resign during each attempt to catch it up. */
TEST(an_old_disk_that_knows_the_voters_counts_while_it_lags)
{
	given_restart(3, true);
	connect(2, (struct raft_greeting){.term = 3, .last = {3, 900}});
	assert_false(confirms(900));
	connect(3, plain);
	assert_true(confirms(900));
	single_core_deinit(&s);
}

TEST(an_old_disk_counts_after_a_minute_without_a_voter)
{
	given_restart(3, true);
	connect(2, plain);
	single_core_clock(&s, 59999);
	assert_false(confirms(3));
	single_core_clock(&s, 1);
	assert_true(confirms(3));
	single_core_deinit(&s);
}

/* Node 3 may lead in T4 with this node's vote. That is so after the wait, too. */
TEST(an_old_disk_deposes_the_leader_of_an_earlier_term)
{
	for (raft_ms waited = 0; waited <= 60000; waited += 60000) {
		given_restart(3, true);
		connect(2, plain);
		connect(3, (struct raft_greeting){.term = 4, .last = {4, 4}});
		s.now += waited;
		assert_true(reply_to_entries(3).reject);
		assert_int_equal(single_core_status(&s).term, 4);
		assert_int_equal(single_core_status(&s).last, 3);
		single_core_deinit(&s);
	}
}

/* It may have lost a vote together with the entries. */
TEST(a_rolled_back_node_still_waits_with_its_entries_back)
{
	given_restart(3, false);
	connect(2, (struct raft_greeting){.term = 3,
					  .last = {3, 5},
					  .acked_index = {1, 3, {3, 5}}});
	reply_to_entries(5);
	single_core_save_newest(&s);
	assert_int_equal(single_core_status(&s).lost.index, 0);
	assert_false(confirms(5));
	connect(3, plain);
	assert_true(confirms(5));
	single_core_deinit(&s);
}

/* It may have voted after the image was made. */
TEST(an_old_disk_does_not_count_as_fresh)
{
	static const struct raft_run run = {1, 1};
	static const uint32_t size = 10;
	struct raft_boot boot = {
		.hard = {.term = 1},
		.members = {.voter_count = 3, .voters = {1, 2, 3}},
		.runs = &run,
		.run_count = 1,
		.sizes = &size,
		.size_count = 1,
		.fresh = true,
		.old = true,
	};

	single_core_init(&s, 3, 1, 0, LOG(1));
	boot.now = s.now;
	s.core = raft_init(s.core, &s.config, &boot);
	assert_false(confirms(1));
	single_core_deinit(&s);
}

static bool is_transfer_granted(void)
{
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_VOTE,
					       .from = 2,
					       .term = 4,
					       .pos = {3, 3},
					       .transfer = true});
	return !single_core_sent(&s, RAFT_VOTE_REPLY, 2, 0)->send.reject;
}

/* This node may have voted in T4 for node 3, while the order to stand was on its way to 2. */
TEST(an_old_disk_supports_a_transfer_only_with_all_voters)
{
	given_restart(3, true);
	connect(2, plain);
	confirms(3);
	assert_false(is_transfer_granted());
	connect(3, plain);
	assert_true(is_transfer_granted());
	single_core_deinit(&s);
}

TEST(an_old_disk_takes_no_snapshot_of_a_replaced_leader)
{
	struct raft_change change = {
		.index = 1, .members = {.voter_count = 3, .voters = {1, 2, 3}}};
	struct raft_event ev = {
		.kind = RAFT_EV_SNAP_RECEIVED,
		.snap_received = {.from = 2, .term = 3, .pos = {3, 3}}};

	given_restart(3, true);
	connect(3, (struct raft_greeting){.term = 4});
	ev.snap_received.change = &change;
	assert_int_equal(single_core_step(&s, ev), STATUS_NOT_LEADER);
	single_core_deinit(&s);
}

/* --- The only voter of an old disk ---------------------------------------- */

TEST(the_only_voter_leads_at_once)
{
	given_restart(1, false);
	single_core_clock(&s, 0);
	assert_int_equal(single_core_status(&s).role, RAFT_CANDIDATE);
	single_core_deinit(&s);
}

/* Other members may have joined since. They would reconnect within seconds. */
TEST(the_only_voter_of_an_old_disk_waits_for_a_call)
{
	given_restart(1, true);
	single_core_clock(&s, 3999);
	assert_int_equal(single_core_status(&s).role, RAFT_FOLLOWER);
	assert_int_equal(raft_deadline(s.core), s.now + 1);
	single_core_clock(&s, 1);
	assert_int_equal(single_core_status(&s).role, RAFT_CANDIDATE);
	single_core_deinit(&s);
}

TEST(row_64_the_only_voter_that_is_told_of_a_loss_does_not_stand)
{
	given_restart(1, true);
	given_acked_index();
	single_core_clock(&s, 60000);
	assert_int_equal(single_core_status(&s).role, RAFT_FOLLOWER);
	single_core_deinit(&s);
}

/* --- A copy (voter_wait.h, VW6 and VW7) ----------------------------------- */

enum { DAY_MS = 86400 * 1000 };

TEST(a_copy_waits_for_a_missing_voter_without_a_limit)
{
	given_disk(3, false, true);
	connect(2, plain);
	single_core_clock(&s, DAY_MS);
	assert_int_equal(single_core_status(&s).role, RAFT_FOLLOWER);
	assert_false(is_granted(RAFT_VOTE, 4, POS(3, 3)));
	connect(3, plain);
	assert_true(is_granted(RAFT_VOTE, 5, POS(3, 3)));
	single_core_deinit(&s);
}

/* The original and node 3 may be a majority on the other side of a partition. */
TEST(a_copy_counts_for_a_leader_only_with_all_voters)
{
	given_disk(3, false, true);
	connect(2, plain);
	single_core_clock(&s, DAY_MS);
	assert_false(confirms(3));
	assert_true(single_core_status(&s).is_copy);
	assert_false(single_core_status(&s).is_disk_current);
	connect(3, plain);
	assert_true(confirms(3));
	assert_false(single_core_status(&s).is_copy);
	single_core_deinit(&s);
}

TEST(a_confirmed_move_ends_the_wait_of_a_copy)
{
	given_disk(3, true, true);
	connect(2, (struct raft_greeting){.term = 4, .last = {3, 3}});
	wait_quiet();
	single_core_step(&s,
			 (struct raft_event){.kind = RAFT_EV_MOVE_CONFIRMED});
	assert_false(single_core_status(&s).is_copy);
	assert_false(is_granted(RAFT_VOTE, 4, POS(3, 3)));
	assert_true(is_granted(RAFT_VOTE, 5, POS(3, 3)));
	single_core_deinit(&s);
}

TEST(a_copy_has_not_met_a_voter_that_has_no_record_of_it)
{
	given_disk(3, false, true);
	connect(2, plain);
	single_core_step(&s, (struct raft_event){.kind = RAFT_EV_LINK,
						 .link = {.peer = 3,
							  .up = true,
							  .is_unaware = true,
							  .greeting = plain}});
	assert_false(confirms(3));
	connect(3, plain);
	assert_true(confirms(3));
	single_core_deinit(&s);
}

static void hear_of_successor(raft_id peer)
{
	single_core_step(
		&s, (struct raft_event){.kind = RAFT_EV_LINK,
					.link = {.peer = peer,
						 .up = true,
						 .knows_successor = true}});
}

/* The voters that it has met before have no record of its next generation. */
TEST(a_superseded_node_must_meet_all_voters_again)
{
	given_restart(3, false);
	connect(2, plain);
	connect(3, plain);
	assert_true(confirms(3));
	hear_of_successor(2);
	connect(2, plain);
	single_core_clock(&s, DAY_MS);
	assert_false(is_granted(RAFT_PREVOTE, 4, POS(3, 3)));
	assert_false(confirms(3));
	connect(3, plain);
	assert_true(confirms(3));
	single_core_deinit(&s);
}

TEST(a_superseded_leader_steps_down)
{
	single_core_init_leader(&s);
	hear_of_successor(2);
	assert_int_equal(single_core_status(&s).role, RAFT_FOLLOWER);
	assert_true(single_core_status(&s).is_copy);
	single_core_deinit(&s);
}

/* The original may have committed a write with the new voters 4 and 5. */
TEST(a_copy_does_not_vote_if_voters_have_joined_since)
{
	struct raft_greeting later = {
		.term = 3, .last = {3, 5}, .members_index = 5};

	given_disk(3, false, true);
	connect(2, plain);
	later.voters_digest = 1 + 2 + 3 + 4 + 5;
	connect(3, later);
	wait_quiet();
	assert_false(is_granted(RAFT_PREVOTE, 4, POS(3, 5)));
	later.voters_digest = 1 + 2 + 3; /* only a learner has joined */
	connect(3, later);
	assert_true(is_granted(RAFT_PREVOTE, 4, POS(3, 5)));
	single_core_deinit(&s);
}

TEST(a_copy_of_an_only_voter_goes_on_by_itself)
{
	given_disk(1, false, true);
	single_core_clock(&s, 3999);
	assert_int_equal(single_core_status(&s).role, RAFT_FOLLOWER);
	single_core_clock(&s, 1);
	assert_int_equal(single_core_status(&s).role, RAFT_CANDIDATE);
	single_core_deinit(&s);
}
