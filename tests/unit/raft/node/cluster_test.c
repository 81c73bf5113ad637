/* SPDX-License-Identifier: Apache-2.0 */
/* slow */
/* Promise: complete nodes found a cluster and agree on one sequence, whichever
 * of them proposes. They continue when any one node stops and returns. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/node/cluster_fixture.h"

NODES_TEST(a_single_node_commits_alone_and_replays, GIVEN_ONE)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = &fixture->nodes[0];
	struct node_identity first, second;
	const struct node_state empty = {};
	struct buffer problem = {};
	raft_index base, commit, last;

	fixture_start(k);
	node_identity(k->node, &first);
	fixture_propose(k, 0, 500, 100);
	assert_true(fixture_await(k, 500));
	fixture_stop(k);

	fixture_forget(k);
	assert_int_equal(fixture_open(k, &problem), 0);
	node_log(k->node, &base, &commit, &last); /* before the node appends */
	assert_int_equal(base, 0);
	assert_int_equal(commit, 502);
	assert_int_equal(last, 502);
	node_identity(k->node, &second);
	assert_int_equal(node_start(k->node, &empty), 0);
	assert_true(fixture_await(k, 500));
	assert_int_equal(first.self, second.self);
	assert_true(second.boot > first.boot);
	assert_memory_equal(first.cluster, second.cluster, 16);
}

NODES_TEST(every_node_may_propose_and_all_get_one_sequence, GIVEN_THREE)
{
	struct fixture *fixture = *state;

	fixture_start_all(fixture);
	for (uint32_t i = 0; i < 3; i++) {
		fixture_propose(&fixture->nodes[i], 1000 * i, 1000, 128);
	}

	assert_all_have(fixture, 3000);
}

NODES_TEST(entries_of_a_mebibyte_travel_from_a_follower, GIVEN_THREE)
{
	struct fixture *fixture = *state;

	fixture_start_all(fixture);
	fixture_propose(other_than(fixture, fixture_leader(fixture)), 0, 24,
			LIMIT_WRITE_BYTES);

	assert_all_have(fixture, 24);
}

/* Only a few messages are in flight at a time, so on a long link their number
 * decides the time. The bound leaves room for minutes of heartbeats. */
static void catch_up_in_few_messages(struct fixture *fixture, bool restarts)
{
	struct fixture_node *leader = GIVEN_STEADY(fixture);
	struct fixture_node *away = other_than(fixture, leader);
	uint64_t sent;

	fixture_stop(away);
	for (uint32_t done = 0; done < 90000; done += 1000) {
		fixture_propose(leader, done, 999, 40);
		assert_true(fixture_await(leader, done + 999));
		fixture_propose(leader, done + 999, 1,
				done % 10000 == 0 ? LIMIT_WRITE_BYTES : 5000);
		assert_true(fixture_await(leader, done + 1000));
	}
	for (size_t i = 0; restarts && i < 3; i++) {
		if (&fixture->nodes[i] != away) {
			fixture_stop(&fixture->nodes[i]);
			fixture_start(&fixture->nodes[i]);
		}
	}
	leader = fixture_leader(fixture);
	sent = status_of(leader).raft.counters.appends_sent;

	fixture_start(away);

	assert_all_have(fixture, 90000);
	sent = status_of(leader).raft.counters.appends_sent - sent;
	assert_in_range(sent, 0, 5000);
}

NODES_TEST(the_oldest_entries_of_a_long_log_are_sent_together, GIVEN_THREE)
{
	catch_up_in_few_messages(*state, false);
}

NODES_TEST(entries_from_before_a_restart_are_sent_together, GIVEN_THREE)
{
	catch_up_in_few_messages(*state, true);
}

NODES_TEST(the_loss_of_the_leader_is_survived, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *old, *leader;

	fixture_start_all(fixture);
	old = fixture_leader(fixture);
	fixture_propose(old, 0, 300, 128);
	assert_all_have(fixture, 300);

	fixture_stop(old);
	leader = fixture_leader(fixture);
	assert_ptr_not_equal(leader, old);
	fixture_propose(leader, 300, 300, 128);
	assert_true(fixture_await(leader, 600));

	fixture_forget(old);
	fixture_start(old);
	assert_all_have(fixture, 600);
}

NODES_TEST(proposals_in_flight_when_the_leader_goes_are_not_lost, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader, *k;

	fixture_start_all(fixture);
	leader = fixture_leader(fixture);
	k = other_than(fixture, leader);
	fixture_propose(k, 0, 20000, 256);
	assert_true(fixture_await(k, 100));

	fixture_stop(leader);

	assert_true(fixture_await(k, 20000));
	fixture_start(leader);
	assert_all_have(fixture, 20000);
}

NODES_TEST(a_follower_that_was_away_catches_up, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader, *away;

	fixture_start_all(fixture);
	leader = fixture_leader(fixture);
	away = other_than(fixture, leader);
	fixture_stop(away);
	fixture_propose(leader, 0, 10000, 1000);
	assert_true(fixture_await(leader, 10000));

	fixture_start(away);

	assert_all_have(fixture, 10000);
}

NODES_TEST(without_a_quorum_nothing_commits_and_the_status_says_so, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader;
	struct node_status status;
	raft_index index;

	fixture_start_all(fixture);
	leader = fixture_leader(fixture);
	for (size_t i = 0; i < 3; i++) {
		if (&fixture->nodes[i] != leader) {
			fixture_stop(&fixture->nodes[i]);
		}
	}

	assert_true(fixture_await_waiting(leader,
					  "no quorum: 1 of 3 voters heard"));
	node_status(leader->node, &status);
	assert_int_equal(status.raft.leader, 0);
	assert_false(node_leader_lease(leader->node, &index));
	fixture_propose(leader, 0, 1, 8);
	assert_int_equal(fixture_read(leader, false, &index),
			 STATUS_NOT_LEADER);
	assert_int_equal(fixture_applied(leader), 0);

	fixture_start(other_than(fixture, leader));
	assert_true(fixture_await(leader, 1));
	node_status(fixture_leader(fixture)->node, &status);
	assert_string_equal(status.waiting, "");
}

NODES_TEST(reads_see_what_was_written_before, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	raft_index index, lease;
	struct fixture_node *leader = GIVEN_STEADY(fixture);

	fixture_propose(leader, 0, 100, 8);
	assert_true(fixture_await(leader, 100));

	for (size_t i = 0; i < 3; i++) {
		struct fixture_node *k = &fixture->nodes[i];

		assert_int_equal(fixture_read(k, false, &index), 0);
		assert_true(index >= 102); /* founding, no-op, 100 */
		assert_int_equal(fixture_read(k, true, &index), 0);
		assert_true(index >= 102);
		assert_int_equal(node_leader_lease(k->node, &lease),
				 k == leader);
	}
}

/* The lease ends before the leader notices that it is alone. In between, only
 * the clock shows that. */
NODES_TEST(an_ended_lease_is_false_and_leaves_the_index_alone, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader;
	struct node_status status;
	raft_index index;
	bool leased;

	fixture_start_all(fixture);
	leader = fixture_leader(fixture);
	for (size_t i = 0; i < fixture->count; i++) {
		if (&fixture->nodes[i] != leader) {
			fixture_stop(&fixture->nodes[i]);
		}
	}

	do {
		index = 777777;
		leased = node_leader_lease(leader->node, &index);
		assert_int_equal(index != 777777, leased);
		node_status(leader->node, &status);
	} while (leased || status.raft.role == RAFT_LEADER);
}

NODES_TEST(messages_reach_members_and_itself, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *a = &fixture->nodes[0], *b = &fixture->nodes[1];

	fixture_start_all(fixture);
	fixture_leader(fixture);

	node_send(a->node, b->id, bytes_of_text("hello"));
	node_send(a->node, a->id, bytes_of_text("me"));

	assert_int_equal(fixture_await_message(b, a->id), 5);
	assert_int_equal(fixture_await_message(a, a->id), 2);
}

static bool has_committed(const struct node_status *status, uint64_t index)
{
	return status->raft.commit >= index;
}

/* node_internal.h, N4: deliveries stop at the limit, and resume when the state
 * machine has advanced. */
NODES_TEST(a_slow_state_is_not_flooded, GIVEN_ONE)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = &fixture->nodes[0];
	size_t most = (size_t)LIMIT_UNAPPLIED_BYTES / LIMIT_WRITE_BYTES;

	k->holding = true;
	fixture_start(k);
	fixture_propose(k, 0, 100, LIMIT_WRITE_BYTES);
	assert_true(fixture_await(k, most / 2));
	assert_true(fixture_await_status(k, has_committed, 102));
	assert_true(fixture_applied(k) <= most + 5);

	fixture_catch_up(k);

	assert_true(fixture_await(k, 100));
}

NODES_TEST(what_all_have_flushed_is_cut_from_the_log, GIVEN_ONE)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = &fixture->nodes[0];
	raft_index first;

	fixture_start(k);
	fixture_propose(k, 0, 20000, 2048);
	assert_true(fixture_await(k, 20000));
	node_flushed(k->node, 20000);

	assert_true(fixture_await_status(k, begins_after, 4096));
	first = status_of(k).raft.first;
	assert_true(first > 4097 && first < 20000 - 4096 + 4);
	fixture_stop(k);
	fixture_start(k);
	fixture_propose(k, 20000, 10, 8);
	assert_true(fixture_await(k, 20010));
}

/* The follower forwards more than the leader accepts at once. A refusal must
 * not make it resend everything, or duplicates would crowd the log. */
NODES_TEST(what_a_follower_forwards_is_appended_once, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	const uint32_t count =
		LIMIT_UNCOMMITTED_BYTES / LIMIT_WRITE_BYTES * 3 / 2;
	struct fixture_node *leader, *follower;
	struct raft_status before;

	/* A new leader would rightly get the proposals again. So the leader
	 * must not change, even on a busy machine with a slow disk. */
	fixture->election_ms = 4 * FIXTURE_STEADY_MS;
	leader = GIVEN_CLUSTER(fixture);
	follower = other_than(fixture, leader);
	before = status_of(leader).raft;
	fixture_propose(follower, 0, count, LIMIT_WRITE_BYTES);
	assert_true(fixture_await(follower, count));

	assert_int_equal(status_of(leader).raft.term, before.term);
	assert_int_equal(status_of(leader).raft.last, before.last + count);
}

static bool is_bounded(const struct node_status *status, uint64_t bytes)
{
	return status->log_bytes <= bytes;
}

/* A member that is down must not make the log fill the disk. This is the other
 * half of tests/PITFALLS.md, 51. */
NODES_TEST(the_log_stays_bounded_while_a_member_is_away, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = &fixture->nodes[0];
	struct node_status status;
	uint32_t count = LIMIT_LOG_BYTES / LIMIT_WRITE_BYTES + 32;

	/* The test writes so much that a shared disk can stall a node. */
	fixture->election_ms = FIXTURE_STEADY_MS;
	fixture_start(k);
	fixture_start(&fixture->nodes[1]);
	fixture_start(&fixture->nodes[2]);
	fixture_propose(k, 0, 10, 8);
	assert_all_have(fixture, 10);
	fixture_stop(&fixture->nodes[2]);
	fixture_propose(k, 10, count, LIMIT_WRITE_BYTES);
	assert_true(fixture_await(k, 10 + count));
	/* On a slow disk some proposals are sent twice. */
	assert_true(fixture_await_status(k, has_applied_all, 0));
	node_status(k->node, &status);
	node_flushed(k->node, status.raft.applied);

	/* The segment in use comes on top of the limit. */
	assert_true(fixture_await_status(
		k, is_bounded, LIMIT_LOG_BYTES + LIMIT_SEGMENT_BYTES));
	assert_true(fixture_await_status(k, begins_after, 13));
}

static bool is_linked(const struct node_status *status, uint64_t)
{
	return status->members[1].connected;
}

/* The directory of one founder is emptied while the third node is still
 * missing. */
NODES_TEST(a_founder_may_come_back_as_another_before_the_founding, GIVEN_THREE)
{
	struct fixture *fixture = *state;

	fixture_start(&fixture->nodes[0]);
	fixture_start(&fixture->nodes[1]);
	assert_true(fixture_await_status(&fixture->nodes[0], is_linked, 0));

	fixture_stop(&fixture->nodes[1]);
	fixture_wipe(&fixture->nodes[1]);
	fixture_start(&fixture->nodes[1]);
	assert_true(fixture_await_status(&fixture->nodes[0], is_linked, 0));
	fixture_start(&fixture->nodes[2]);

	fixture_propose(&fixture->nodes[1], 0, 10, 100);
	assert_all_have(fixture, 10);
}

/* founding.h, F2: the node crashes after it has received the founding record
 * and before it has saved it. */
NODES_TEST(a_member_that_missed_the_founding_is_handed_it_again, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = &fixture->nodes[2];
	char *command = mem_printf("cp %s/identity %s/kept", k->directory,
				   fixture->root);

	fixture_start(k);
	assert_true(
		fixture_await_waiting(k, "not created yet, waiting for n1"));
	assert_int_equal(system(command), 0);
	mem_free(command);
	fixture_start(&fixture->nodes[0]);
	fixture_start(&fixture->nodes[1]);
	fixture_propose(&fixture->nodes[0], 0, 10, 8);
	assert_all_have(fixture, 10);
	for (size_t i = 0; i < 3; i++) {
		fixture_stop(&fixture->nodes[i]);
	}
	fixture_forget(k);
	command = mem_printf("rm -r %s/log && cp %s/kept %s/identity",
			     k->directory, fixture->root, k->directory);
	assert_int_equal(system(command), 0);
	mem_free(command);

	fixture_start_all(fixture);

	assert_all_have(fixture, 10);
}
