/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a snapshot replaces the log, but never discards a committed
 * entry. */
#include <stddef.h>
#include <stdint.h>

#include "tests/lib/unit.h"
#include "tests/unit/raft/core/single_core.h"

static struct single_core s;
static const struct raft_change voters_123 = {
	.index = 1, .members = {.voter_count = 3, .voters = {1, 2, 3}}};
static const struct raft_change voters_1234 = {
	.index = 3, .members = {.voter_count = 4, .voters = {1, 2, 3, 4}}};

/* A snapshot of leader 2 in `term` that ends at pos is staged. */
static int received(raft_term term, struct raft_pos pos,
		    const struct raft_change *change)
{
	struct raft_event ev = {.kind = RAFT_EV_SNAP_RECEIVED};

	ev.snap_received.from = 2;
	ev.snap_received.term = term;
	ev.snap_received.pos = pos;
	ev.snap_received.change = change;
	return single_core_step(&s, ev);
}

static void loaded(struct raft_pos pos)
{
	struct raft_event ev = {.kind = RAFT_EV_SNAP_LOADED};

	ev.snap_loaded.pos = pos;
	single_core_step(&s, ev);
}

static void sent(raft_id peer, raft_index index, bool ok)
{
	struct raft_event ev = {.kind = RAFT_EV_SNAP_SENT};

	ev.snap_sent.peer = peer;
	ev.snap_sent.index = index;
	ev.snap_sent.ok = ok;
	single_core_step(&s, ev);
}

/* Node 1 leads in T2. Its log, (1,1) (1,2) (1,3) (2,4), is compacted up to
 * index 3. Node 2 has all entries, and node 3 has refused a probe. */
static void given_leader_with_a_cut_log(void)
{
	struct raft_event ev = {.kind = RAFT_EV_APPLIED};

	single_core_init(&s, 3, 1, 3, LOG(1, 1, 1));
	single_core_lead(&s);
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_APPEND_REPLY,
					       .from = 2,
					       .term = 2,
					       .pos.index = 4,
					       .last = 4,
					       .round = 1});
	ev.applied.index = 4;
	single_core_step(&s, ev);
	ev.kind = RAFT_EV_COMPACTED;
	ev.compacted.index = 3;
	ev.compacted.term = 1;
	single_core_step(&s, ev);
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_APPEND_REPLY,
					       .from = 3,
					       .term = 2,
					       .last = 3,
					       .round = 1,
					       .reject = true});
}

static const char *state_of(raft_id id)
{
	static struct raft_peer_status peer;

	assert_int_equal(raft_peer(s.core, id, &peer), 0);
	return peer.state;
}

TEST(compacted_entries_are_sent_as_a_snapshot_once)
{
	given_leader_with_a_cut_log();

	assert_int_equal(
		single_core_action(&s, RAFT_DO_SEND_SNAP, 0)->send_snap.to, 3);
	assert_string_equal(state_of(3), "snapshot");
	single_core_clock(&s, 100); /* heartbeats go on, at the base */
	assert_int_equal(
		single_core_sent(&s, RAFT_APPEND, 3, 0)->send.pos.index, 3);
	assert_null(single_core_action(&s, RAFT_DO_SEND_SNAP, 0));
	single_core_deinit(&s);
}

TEST(after_the_snapshot_its_end_is_probed)
{
	const struct raft_action *append;
	struct raft_peer_status peer;

	given_leader_with_a_cut_log();
	sent(3, 4, true);

	append = single_core_sent(&s, RAFT_APPEND, 3, 0);
	assert_int_equal(append->send.pos.index, 4);
	assert_int_equal(append->send.last, 4);
	assert_int_equal(raft_peer(s.core, 3, &peer), 0);
	assert_string_equal(peer.state, "probe");
	assert_int_equal(peer.match, 0); /* only an acceptance is a match */
	single_core_deinit(&s);
}

TEST(a_failed_snapshot_is_repeated_later)
{
	raft_ms since;

	given_leader_with_a_cut_log();
	sent(3, 0, false);
	assert_null(single_core_action(&s, RAFT_DO_SEND_SNAP, 0));
	for (since = s.now; s.now < since + 599;) {
		single_core_recv(&s,
				 (struct raft_msg){.kind = RAFT_APPEND_REPLY,
						   .from = 2,
						   .term = 2,
						   .pos.index = 4,
						   .last = 4,
						   .round = 1});
		single_core_recv(&s,
				 (struct raft_msg){.kind = RAFT_APPEND_REPLY,
						   .from = 3,
						   .term = 2,
						   .last = 3,
						   .reject = true});
		single_core_clock(&s, 1);
		assert_null(single_core_action(&s, RAFT_DO_SEND_SNAP, 0));
	}

	single_core_clock(&s, 1);
	assert_int_equal(
		single_core_action(&s, RAFT_DO_SEND_SNAP, 0)->send_snap.to, 3);
	single_core_deinit(&s);
}

TEST(no_snapshot_is_sent_to_a_silent_follower)
{
	const struct raft_msg from_2 = {.kind = RAFT_APPEND_REPLY,
					.from = 2,
					.term = 2,
					.pos.index = 4,
					.last = 4,
					.round = 1};
	const struct raft_msg from_3 = {.kind = RAFT_APPEND_REPLY,
					.from = 3,
					.term = 2,
					.last = 3,
					.reject = true};
	int i;

	given_leader_with_a_cut_log();
	sent(3, 0, false);
	for (i = 0; i < 20; i++) {
		single_core_clock(&s, 100);
		assert_null(single_core_action(&s, RAFT_DO_SEND_SNAP, 0));
		single_core_recv(&s, from_2);
		assert_null(single_core_action(&s, RAFT_DO_SEND_SNAP, 0));
	}
	single_core_recv(&s, from_3);

	assert_int_equal(
		single_core_action(&s, RAFT_DO_SEND_SNAP, 0)->send_snap.to, 3);
	single_core_deinit(&s);
}

TEST(a_lost_link_begins_no_second_snapshot)
{
	struct raft_event link = {.kind = RAFT_EV_LINK, .link.peer = 3};

	given_leader_with_a_cut_log();
	single_core_step(&s, link);
	link.link.up = true;
	single_core_step(&s, link);
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_APPEND_REPLY,
					       .from = 3,
					       .term = 2,
					       .last = 4,
					       .round = 1,
					       .reject = true});
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_APPEND_REPLY,
					       .from = 3,
					       .term = 2,
					       .last = 3,
					       .round = 1,
					       .reject = true});

	assert_string_equal(state_of(3), "snapshot");
	assert_null(single_core_action(&s, RAFT_DO_SEND_SNAP, 0));
	single_core_deinit(&s);
}

/* tests/PITFALLS.md, 51: the log was cut further while the snapshot was on its
 * way. */
TEST(a_snapshot_before_the_base_is_followed_by_another)
{
	given_leader_with_a_cut_log();
	sent(3, 2, true);

	assert_int_equal(
		single_core_action(&s, RAFT_DO_SEND_SNAP, 0)->send_snap.to, 3);
	single_core_deinit(&s);
}

TEST(the_end_of_an_unknown_transfer_means_nothing)
{
	given_leader_with_a_cut_log();
	sent(2, 1, true);
	sent(9, 1, true);

	assert_string_equal(state_of(2), "replicate");
	assert_string_equal(state_of(3), "snapshot");
	single_core_deinit(&s);
}

TEST(loading_waits_for_every_save)
{
	const struct raft_action *save, *load;

	single_core_init(&s, 3, 2, 1, LOG(1));
	single_core_append(&s, 2, POS(1, 1), 1, LOG(2));
	assert_int_equal(received(3, POS(3, 9), &voters_1234), 0);

	save = single_core_action(&s, RAFT_DO_SAVE, 0); /* of term 3 */
	load = single_core_action(&s, RAFT_DO_LOAD_SNAP, 0);
	assert_int_equal(load->load_snap.pos.index, 9);
	assert_int_equal(load->after, save->save.seq);
	assert_true(single_core_status(&s).loading);
	assert_int_equal(single_core_status(&s).commit, 1);
	assert_int_equal(single_core_status(&s).leader, 2);
	single_core_deinit(&s);
}

/* Pitfall 48: entry 2 of the log differs from the snapshot's last entry. */
TEST(a_loaded_snapshot_is_the_whole_log)
{
	struct raft_status st;

	single_core_init(&s, 3, 2, 1, LOG(1, 1, 1, 1));
	received(2, POS(2, 3), &voters_1234);
	loaded(POS(2, 3));

	st = single_core_status(&s);
	assert_int_equal(st.first, 4);
	assert_int_equal(st.last, 3);
	assert_int_equal(st.saved, 3);
	assert_int_equal(st.commit, 3);
	assert_int_equal(st.applied, 3);
	assert_false(st.loading);
	assert_int_equal(
		single_core_action(&s, RAFT_DO_MEMBERS, 0)->members.index, 3);
	assert_int_equal(raft_members(s.core)->voter_count, 4);
	single_core_append(&s, 2, POS(2, 3), 4, LOG(2));
	assert_int_equal(single_core_status(&s).last, 4);
	assert_int_equal(single_core_action(&s, RAFT_DO_APPLY, 0)->apply.first,
			 4);
	single_core_deinit(&s);
}

/* Pitfall 49. */
TEST(what_is_committed_is_not_loaded_again)
{
	single_core_init(&s, 3, 2, 3, LOG(1, 2, 2, 2));
	assert_int_equal(received(2, POS(2, 3), &voters_123), 0);

	assert_null(single_core_action(&s, RAFT_DO_LOAD_SNAP, 0));
	assert_int_equal(single_core_status(&s).last, 4);
	single_core_deinit(&s);
}

TEST(a_log_that_agrees_is_kept_and_committed)
{
	single_core_init(&s, 3, 2, 1, LOG(1, 2, 2, 2));
	assert_int_equal(received(2, POS(2, 3), &voters_123), 0);

	assert_null(single_core_action(&s, RAFT_DO_LOAD_SNAP, 0));
	assert_int_equal(single_core_status(&s).last, 4);
	assert_int_equal(single_core_status(&s).commit, 3);
	assert_int_equal(single_core_action(&s, RAFT_DO_APPLY, 0)->apply.last,
			 3);
	single_core_deinit(&s);
}

TEST(a_snapshot_of_no_leader_of_ours_is_refused)
{
	const struct raft_change none = {.index = 0};

	single_core_init(&s, 3, 5, 1, LOG(1));
	assert_int_equal(received(4, POS(4, 3), &voters_123),
			 STATUS_NOT_LEADER);
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_APPEND,
					       .from = 3,
					       .term = 5,
					       .pos = {1, 1},
					       .last = 1});
	assert_int_equal(received(5, POS(5, 3), &voters_123),
			 STATUS_NOT_LEADER);
	assert_int_equal(received(6, POS(7, 3), &voters_123), STATUS_INVALID);
	assert_int_equal(received(6, POS(6, 3), &none), STATUS_INVALID);
	assert_int_equal(received(6, POS(6, 0), &voters_123), STATUS_INVALID);
	assert_int_equal(received(6, POS(6, 2), &voters_1234), STATUS_INVALID);

	assert_false(single_core_status(&s).loading);
	assert_int_equal(single_core_status(&s).term, 5);
	single_core_deinit(&s);
}

TEST(a_leader_takes_no_snapshot)
{
	single_core_init(&s, 3, 1, 0, EMPTY);
	single_core_lead(&s);

	assert_int_equal(received(2, POS(2, 9), &voters_123),
			 STATUS_NOT_LEADER);
	single_core_deinit(&s);
}

TEST(one_is_loaded_at_a_time)
{
	single_core_init(&s, 3, 2, 1, LOG(1));
	received(2, POS(2, 5), &voters_123);

	assert_int_equal(received(2, POS(2, 6), &voters_123), STATUS_PENDING);
	assert_null(single_core_action(&s, RAFT_DO_LOAD_SNAP, 0));
	loaded(POS(2, 5));
	assert_int_equal(received(2, POS(2, 6), &voters_123), 0);
	assert_non_null(single_core_action(&s, RAFT_DO_LOAD_SNAP, 0));
	single_core_deinit(&s);
}

/* Pitfall 54. The node does not vote either, because it may save nothing
 * during the load. */
TEST(an_installing_node_neither_stands_nor_votes_nor_saves)
{
	single_core_init(&s, 3, 2, 1, LOG(1));
	received(2, POS(2, 5), &voters_123);
	single_core_clock(&s, 5000);
	assert_int_equal(single_core_status(&s).role, RAFT_FOLLOWER);
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_PREVOTE,
					       .from = 3,
					       .term = 9,
					       .pos = {9, 9}});
	assert_true(
		single_core_sent(&s, RAFT_PREVOTE_REPLY, 3, 0)->send.reject);
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_VOTE,
					       .from = 3,
					       .term = 9,
					       .pos = {9, 9},
					       .transfer = true});
	assert_true(single_core_sent(&s, RAFT_VOTE_REPLY, 3, 0)->send.reject);
	assert_null(single_core_action(&s, RAFT_DO_SAVE, 0));
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_APPEND,
					       .from = 3,
					       .term = 9,
					       .pos = {1, 1},
					       .last = 1});
	assert_int_equal(s.out.count, 0);
	single_core_append(&s, 2, POS(1, 1), 1, LOG(2));

	assert_null(single_core_action(&s, RAFT_DO_SAVE, 0));
	assert_int_equal(single_core_status(&s).last, 1);
	assert_int_equal(single_core_status(&s).term, 2);
	loaded(POS(2, 5));
	assert_true(raft_deadline(s.core) >= s.now + 600);
	single_core_deinit(&s);
}

/* Otherwise the leader of two nodes would step down while the other one
 * loads. */
TEST(an_installing_node_still_answers_its_leader)
{
	const struct raft_action *reply;

	single_core_init(&s, 3, 2, 1, LOG(1));
	received(2, POS(2, 5), &voters_123);
	single_core_append(&s, 2, POS(2, 5), 6, LOG(2));

	reply = single_core_sent(&s, RAFT_APPEND_REPLY, 2, 0);
	assert_true(reply->send.reject);
	assert_int_equal(reply->send.round, 1);
	assert_int_equal(reply->send.last, 5);
	single_core_deinit(&s);
}

TEST(a_candidate_follows_whoever_sent_the_snapshot)
{
	single_core_init(&s, 3, 1, 1, LOG(1));
	s.now = raft_deadline(s.core);
	single_core_clock(&s, 0);
	assert_int_equal(single_core_status(&s).role, RAFT_PRECANDIDATE);

	assert_int_equal(received(1, POS(1, 5), &voters_123), 0);
	assert_int_equal(single_core_status(&s).role, RAFT_FOLLOWER);
	assert_int_equal(single_core_status(&s).leader, 2);
	assert_true(single_core_status(&s).loading);
	single_core_deinit(&s);
}
