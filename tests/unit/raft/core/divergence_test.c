/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a node finds each contradiction between its committed entries and
 * those of a leader, and no other difference counts as one. */
#include <stddef.h>

#include "tests/lib/unit.h"
#include "tests/unit/raft/core/single_core.h"

static struct single_core s;

/* The log is (1,1) (2,2) (2,3) (2,4) (2,5), and is committed up to 4. */
static int GIVEN_FOLLOWER(void **)
{
	single_core_init(&s, 3, 2, 4, LOG(1, 2, 2, 2, 2));
	return 0;
}

static int teardown(void **)
{
	single_core_deinit(&s);
	return 0;
}

static void cut_log(raft_index index)
{
	struct raft_event ev = {.kind = RAFT_EV_APPLIED, .applied.index = 4};

	single_core_clock(&s, 0);
	single_core_step(&s, ev);
	ev = (struct raft_event){.kind = RAFT_EV_COMPACTED,
				 .compacted = {.index = index, .term = 2}};
	single_core_step(&s, ev);
}

static struct raft_msg heartbeat(struct raft_pos pos, raft_index commit)
{
	return (struct raft_msg){.kind = RAFT_APPEND,
				 .from = 2,
				 .to = 1,
				 .term = 3,
				 .pos = pos,
				 .last = pos.index,
				 .commit = commit};
}

static int snapshot(struct raft_pos pos)
{
	const struct raft_change change = {.members = {VOTERS(1, 2, 3)}};
	struct raft_event ev = {.kind = RAFT_EV_SNAP_RECEIVED,
				.snap_received = {2, 3, pos, &change, false}};

	return single_core_step(&s, ev);
}

static void answer(uint64_t number, raft_index index, bool reject)
{
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_READ_REPLY,
					       .from = 2,
					       .to = 1,
					       .term = 3,
					       .pos.index = index,
					       .round = number,
					       .reject = reject});
}

static uint64_t read_number(void)
{
	const struct raft_action *read = single_core_sent(&s, RAFT_READ, 2, 0);

	assert_non_null(read);
	return read->send.round;
}

/* The last step has objected. The leader's answer then settles it. */
static void THEN_IT_DIVERGES(void)
{
	uint64_t number = read_number();

	assert_null(single_core_sent(&s, RAFT_APPEND_REPLY, 2, 0));
	assert_int_equal(single_core_status(&s).leader, 0);
	assert_false(single_core_status(&s).has_diverged);
	answer(number, 9, false);
	assert_true(single_core_status(&s).has_diverged);
	assert_int_equal(single_core_status(&s).last, 5);
	assert_int_equal(raft_term_at(s.core, 4), 2);
}

#define FIXTURE_TEST(name) TEST_WITH(name, GIVEN_FOLLOWER, teardown)

FIXTURE_TEST(another_committed_entry_contradicts)
{
	single_core_append(&s, 3, POS(2, 2), 3, LOG(3, 3, 3, 3));
	THEN_IT_DIVERGES();
}

FIXTURE_TEST(a_shorter_log_of_a_later_term_contradicts)
{
	single_core_recv(&s, heartbeat(POS(3, 3), 3));
	THEN_IT_DIVERGES();
}

FIXTURE_TEST(a_later_term_below_the_base_contradicts)
{
	cut_log(4);
	single_core_recv(&s, heartbeat(POS(3, 2), 2));
	THEN_IT_DIVERGES();
}

FIXTURE_TEST(an_earlier_term_beyond_the_log_contradicts)
{
	single_core_recv(&s, heartbeat(POS(1, 70), 70));
	THEN_IT_DIVERGES();
}

/* The leader has cut its log up to 70, so only a snapshot could follow. */
FIXTURE_TEST(a_term_that_began_too_early_contradicts)
{
	struct raft_msg m = heartbeat(POS(3, 70), 80);

	m.term_start = 4;
	single_core_recv(&s, m);
	assert_int_equal(snapshot(POS(3, 80)), STATUS_NOT_LEADER);
	single_core_recv(&s, m);
	THEN_IT_DIVERGES();
}

FIXTURE_TEST(another_entry_of_the_same_term_contradicts)
{
	struct raft_event ev = {.kind = RAFT_EV_RECV};

	ev.recv.msg = heartbeat(POS(2, 4), 4);
	ev.recv.is_other_entry = true;
	single_core_step(&s, ev);
	THEN_IT_DIVERGES();
}

FIXTURE_TEST(a_snapshot_contradicts_by_its_last_entry)
{
	assert_int_equal(snapshot(POS(3, 4)), STATUS_NOT_LEADER);
	assert_int_equal(single_core_status(&s).suspect, 2);
	single_core_recv(&s, heartbeat(POS(1, 1), 4));
	THEN_IT_DIVERGES();
}

FIXTURE_TEST(a_read_index_that_contradicts_serves_no_read)
{
	const struct raft_event read = {.kind = RAFT_EV_READ};

	single_core_recv(&s, heartbeat(POS(1, 1), 3));
	single_core_step(&s, read);
	answer(read_number(), 3, false);
	assert_int_equal(single_core_action(&s, RAFT_DO_READ, 0)->read.status,
			 STATUS_NOT_LEADER);
	single_core_recv(&s, heartbeat(POS(1, 1), 3));
	THEN_IT_DIVERGES();
}

FIXTURE_TEST(a_leader_without_a_majority_settles_nothing)
{
	single_core_recv(&s, heartbeat(POS(3, 3), 3));
	answer(read_number(), 0, true);
	assert_false(single_core_status(&s).has_diverged);
}

FIXTURE_TEST(a_node_with_another_leader_keeps_it)
{
	struct raft_msg own = heartbeat(POS(2, 5), 4);

	own.from = 3;
	own.term = 2;
	single_core_recv(&s, own);
	single_core_recv(&s, heartbeat(POS(3, 3), 3));
	assert_int_equal(s.out.count, 0);
	assert_int_equal(single_core_status(&s).leader, 3);
}

FIXTURE_TEST(what_either_has_not_committed_is_no_contradiction)
{
	struct raft_msg behind = heartbeat(POS(3, 70), 80);

	single_core_append(&s, 3, POS(2, 2), 2, LOG(3, 3));
	behind.term_start = 5;
	single_core_recv(&s, behind);
	single_core_append(&s, 3, POS(2, 4), 6, LOG(3, 3));
	assert_int_equal(single_core_status(&s).suspect, 0);
	assert_int_equal(single_core_status(&s).commit, 6);
}

FIXTURE_TEST(what_only_a_diverged_node_has_is_not_waited_for)
{
	struct raft_event ev = {.kind = RAFT_EV_LINK,
				.link = {.peer = 3, .up = true}};

	ev.link.greeting.acked_index =
		(struct raft_acked_index){.id = 1, .term = 7, .pos = {7, 9}};
	single_core_step(&s, ev);
	assert_int_equal(single_core_status(&s).lost.index, 9);

	ev.link.up = false;
	ev.link.has_diverged = true;
	single_core_step(&s, ev);
	assert_int_equal(single_core_status(&s).lost.index, 0);
}

/* --- After a clone of this node has followed node 2 (acked_index.h, AI5) --- */

static void name_loss(raft_id peer, struct raft_pos pos)
{
	struct raft_event ev = {.kind = RAFT_EV_LINK,
				.link = {.peer = peer, .up = true}};

	ev.link.greeting = (struct raft_greeting){
		.term = 2, .acked_index = {1, pos.term, pos}};
	if (peer == 2) {
		ev.link.greeting.last = pos;
	}
	single_core_step(&s, ev);
}

static void suspect_node_2(void)
{
	single_core_recv(&s, heartbeat(POS(3, 3), 3));
	single_core_clock(&s, 2 * (raft_ms)s.config.election_ms);
}

static bool helps_node_3(raft_term term, struct raft_pos pos)
{
	struct raft_msg m = {
		.kind = RAFT_PREVOTE, .from = 3, .term = term, .pos = pos};

	single_core_recv(&s, m);
	return !single_core_sent(&s, RAFT_PREVOTE_REPLY, 3, 0)->send.reject;
}

FIXTURE_TEST(a_loss_that_only_the_suspect_names_costs_no_vote)
{
	name_loss(3, POS(2, 5));
	name_loss(2, POS(3, 8));
	name_loss(2, POS(3, 9));
	single_core_clock(&s, s.config.election_ms);
	assert_false(helps_node_3(4, POS(2, 5)));

	suspect_node_2();
	assert_true(helps_node_3(4, POS(2, 5)));
	/* The clone may have voted in term 3. */
	assert_false(helps_node_3(3, POS(2, 5)));
}

FIXTURE_TEST(the_original_of_a_clone_can_be_elected)
{
	struct raft_msg grant = {
		.kind = RAFT_PREVOTE_REPLY, .from = 3, .term = 4};

	name_loss(3, POS(2, 4));
	name_loss(2, POS(3, 9));
	suspect_node_2();
	single_core_recv(&s, grant);
	single_core_save_newest(&s);
	grant.kind = RAFT_VOTE_REPLY;
	single_core_recv(&s, grant);
	name_loss(2, POS(3, 9));
	assert_int_equal(single_core_status(&s).role, RAFT_LEADER);
	assert_int_equal(single_core_status(&s).term, 4);
}

static void THEN_IT_REQUIRES_ENTRY_7(void)
{
	suspect_node_2();
	assert_int_equal(single_core_status(&s).role, RAFT_FOLLOWER);
	assert_false(helps_node_3(4, POS(2, 6)));
	assert_true(helps_node_3(4, POS(2, 7)));
}

FIXTURE_TEST(a_loss_that_another_node_named_before_counts)
{
	name_loss(3, POS(2, 7));
	name_loss(2, POS(3, 9));
	THEN_IT_REQUIRES_ENTRY_7();
}

FIXTURE_TEST(a_loss_that_another_node_names_later_counts)
{
	name_loss(2, POS(3, 9));
	name_loss(3, POS(2, 7));
	THEN_IT_REQUIRES_ENTRY_7();
}

FIXTURE_TEST(the_only_voter_does_not_disregard_its_suspect)
{
	single_core_deinit(&s);
	single_core_init(&s, 1, 2, 4, LOG(1, 2, 2, 2, 2));
	name_loss(2, POS(3, 9));
	suspect_node_2();
	single_core_clock(&s, 60000);
	assert_int_equal(single_core_status(&s).role, RAFT_FOLLOWER);
}
