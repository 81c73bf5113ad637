/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a node that has lost its log does not vote until it again has every
 * entry that may depend on its earlier acknowledgments. */
#include <stddef.h>
#include <stdint.h>

#include "base/mem.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/core/single_core.h"

enum { NUMBER = 77 };

static struct single_core s;

/* Node 1 of three begins its repair NUMBER in T5, in which it voted for 3. */
static void given_loss(void)
{
	struct raft_boot boot = {
		.hard = {.term = 5, .vote = 3},
		.members = {.voter_count = 3, .voters = {1, 2, 3}},
		.repair = NUMBER,
	};

	single_core_init(&s, 3, 1, 0, EMPTY);
	boot.now = s.now;
	s.core = raft_init(s.core, &s.config, &boot);
}

static void ask(enum raft_msg_kind kind, raft_term term, bool transfer)
{
	single_core_recv(&s, (struct raft_msg){.kind = kind,
					       .from = 2,
					       .term = term,
					       .pos = {.term = 5, .index = 9},
					       .transfer = transfer});
}

/* A heartbeat, or one entry of T6 after `before`. */
static void append(raft_index before, bool entry, uint64_t repair,
		   raft_index repair_target)
{
	static const uint32_t size = 10;
	struct raft_run run = {.term = 6, .last = before + 1};
	struct raft_event ev = {.kind = RAFT_EV_RECV};

	ev.recv.msg = (struct raft_msg){
		.kind = RAFT_APPEND,
		.from = 2,
		.to = 1,
		.term = 6,
		.pos = {.term = before > 0 ? 6 : 0, .index = before},
		.last = before + (entry ? 1 : 0),
		.repair = repair,
		.repair_target = repair_target,
	};
	ev.recv.runs = &run;
	ev.recv.run_count = entry ? 1 : 0;
	ev.recv.sizes = &size;
	single_core_step(&s, ev);
}

TEST(a_node_under_repair_neither_votes_nor_stands)
{
	given_loss();
	single_core_clock(&s, 10 * (raft_ms)s.config.election_ms);
	assert_int_equal(single_core_status(&s).role, RAFT_FOLLOWER);
	assert_int_equal(single_core_status(&s).counters.elections_started, 0);
	ask(RAFT_PREVOTE, 9, false);
	assert_true(
		single_core_sent(&s, RAFT_PREVOTE_REPLY, 2, 0)->send.reject);
	ask(RAFT_VOTE, 9, false);
	assert_true(single_core_sent(&s, RAFT_VOTE_REPLY, 2, 0)->send.reject);
	ask(RAFT_VOTE, 9, true); /* even for a leadership transfer */
	assert_true(single_core_sent(&s, RAFT_VOTE_REPLY, 2, 0)->send.reject);
	assert_int_equal(single_core_status(&s).term, 5);
	assert_true(single_core_status(&s).repairing);
	single_core_deinit(&s);
}

TEST(the_only_voter_does_not_stand_either)
{
	struct raft_boot boot = {
		.hard = {.term = 5, .vote = 1},
		.members = {.voter_count = 1, .voters = {1}},
		.repair = NUMBER,
	};

	single_core_init(&s, 1, 1, 0, EMPTY);
	boot.now = s.now;
	s.core = raft_init(s.core, &s.config, &boot);
	single_core_clock(&s, 10 * (raft_ms)s.config.election_ms);
	assert_int_equal(single_core_status(&s).role, RAFT_FOLLOWER);
	assert_int_equal(single_core_status(&s).term, 5);
	single_core_deinit(&s);
}

TEST(leaders_of_lower_terms_repair_nothing)
{
	given_loss();
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_APPEND,
					       .from = 2,
					       .term = 4,
					       .repair = NUMBER});
	assert_true(single_core_sent(&s, RAFT_APPEND_REPLY, 2, 0)->send.reject);
	assert_true(single_core_status(&s).repairing);
	single_core_deinit(&s);
}

TEST(row_45_repair_ends_when_the_target_is_durable)
{
	given_loss();
	append(0, true, NUMBER, 2);
	assert_int_equal(single_core_status(&s).repair_target, 2);
	single_core_save_newest(&s);
	append(1, true, NUMBER, 2);
	assert_true(single_core_status(&s).repairing); /* not durable yet */
	append(2, false, NUMBER, 2);
	assert_true(single_core_status(&s).repairing);
	append(1, true, NUMBER, 2);
	single_core_saved(&s, 2);
	append(2, false, NUMBER, 2);
	assert_false(single_core_status(&s).repairing);
	assert_int_equal(
		single_core_sent(&s, RAFT_APPEND_REPLY, 2, 0)->send.repair, 0);

	single_core_clock(&s, 10 * (raft_ms)s.config.election_ms);
	assert_int_equal(single_core_status(&s).role, RAFT_PRECANDIDATE);
	single_core_deinit(&s);
}

TEST(a_target_for_another_start_is_ignored)
{
	given_loss();
	append(0, true, 0, 0);
	single_core_save_newest(&s);
	append(1, false, NUMBER - 1, 1);
	assert_true(single_core_status(&s).repairing);
	assert_int_equal(
		single_core_sent(&s, RAFT_APPEND_REPLY, 2, 0)->send.repair,
		NUMBER);
	append(1, false, NUMBER, 1);
	assert_false(single_core_status(&s).repairing);
	single_core_deinit(&s);
}

/* --- The leader's side ---------------------------------------------------- */

static void reply(raft_id from, raft_index match, uint64_t repair, bool reject)
{
	single_core_recv(&s,
			 (struct raft_msg){.kind = RAFT_APPEND_REPLY,
					   .from = from,
					   .term = single_core_status(&s).term,
					   .pos.index = reject ? 0 : match,
					   .last = match,
					   .reject = reject,
					   .repair = repair,
					   .round = 1});
}

static struct raft_peer_status peer(raft_id id)
{
	struct raft_peer_status p = {.id = 0};

	assert_int_equal(raft_peer(s.core, id, &p), 0);
	return p;
}

static raft_seq propose(void)
{
	static const uint32_t size = 10;
	struct raft_event ev = {.kind = RAFT_EV_PROPOSE};

	ev.propose.sizes = &size;
	ev.propose.count = 1;
	assert_int_equal(single_core_step(&s, ev), 0);
	return single_core_action(&s, RAFT_DO_SAVE, 0)->save.seq;
}

TEST(the_old_match_of_a_node_under_repair_does_not_count)
{
	raft_seq save;

	single_core_init(&s, 3, 1, 1, LOG(1));
	single_core_lead(&s); /* entry 2 */
	save = propose();     /* entry 3, not saved here yet */
	reply(2, 3, 0, false);
	assert_int_equal(single_core_status(&s).commit, 2);
	reply(2, 3, NUMBER, true); /* node 2 has lost entry 3 */
	assert_true(peer(2).repairing);
	assert_int_equal(peer(2).match, 0);
	reply(3, 3, 0, false);
	assert_int_equal(single_core_status(&s).commit,
			 2); /* only node 3 has it */
	single_core_saved(&s, save);
	assert_int_equal(single_core_status(&s).commit, 3);
	reply(2, 3, NUMBER, false); /* node 2 has it again */
	assert_int_equal(peer(2).match, 3);
	reply(2, 3, 0, false);
	assert_false(peer(2).repairing);
	assert_int_equal(peer(2).match, 3);
	single_core_deinit(&s);
}

TEST(the_target_is_the_last_index_at_the_first_report)
{
	const struct raft_action *action;

	single_core_init(&s, 3, 1, 1, LOG(1));
	single_core_lead(&s); /* entry 2 */
	reply(3, 2, 0, false);
	reply(2, 2, NUMBER, true);
	(void)propose(); /* entry 3 is not part of the proof */
	reply(2, 1, NUMBER, false);
	action = single_core_sent(&s, RAFT_APPEND, 2, 0);
	assert_non_null(action);
	assert_int_equal(action->send.repair, NUMBER);
	assert_int_equal(action->send.repair_target, 2);

	reply(2, 2, NUMBER + 1, true); /* node 2 has lost its log again */
	action = single_core_sent(&s, RAFT_APPEND, 2, 0);
	assert_non_null(action);
	assert_int_equal(action->send.repair, NUMBER + 1);
	assert_int_equal(action->send.repair_target, 3);
	single_core_deinit(&s);
}

TEST(leadership_does_not_go_to_a_node_under_repair)
{
	struct raft_event ev = {.kind = RAFT_EV_TRANSFER};

	single_core_init(&s, 3, 1, 1, LOG(1));
	single_core_lead(&s);
	reply(3, 1, 0, false);
	reply(2, 2, NUMBER, false); /* node 2 is ahead, but under repair */
	ev.transfer.target = 2;
	assert_int_equal(single_core_step(&s, ev), STATUS_NOT_FOUND);
	ev.transfer.target = 0;
	assert_int_equal(single_core_step(&s, ev), 0);
	assert_int_equal(single_core_status(&s).transfer_target, 3);
	single_core_deinit(&s);
}
