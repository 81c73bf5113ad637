/* SPDX-License-Identifier: Apache-2.0 */
/* slow */
/* Promise: one command adds or removes a node while the cluster is in use. No
 * proposal is lost. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "tests/lib/fakes/scaled_clock.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/node/cluster_fixture.h"

/* --- Growing and shrinking ------------------------------------------------ */

NODES_TEST(a_cluster_grows_from_one_to_three_to_five, GIVEN_FIVE)
{
	struct fixture *fixture = *state;
	struct fixture_node *first = GIVEN_FOUNDER(fixture);

	fixture_propose(first, 0, 2000, 100);
	fixture_add(first, &fixture->nodes[1], false);
	fixture_add(first, &fixture->nodes[2], false);
	fixture_join(&fixture->nodes[1], first);
	fixture_join(&fixture->nodes[2], first);
	assert_true(fixture_await_members(&fixture->nodes[1],
					  "n1:voter n2:voter n3:voter"));
	fixture_propose(&fixture->nodes[1], 2000, 2000, 100);

	/* Any member takes the request, and the new node may join at any
	 * member. */
	fixture_add(&fixture->nodes[1], &fixture->nodes[3], false);
	fixture_join(&fixture->nodes[3], &fixture->nodes[2]);
	fixture_add(&fixture->nodes[2], &fixture->nodes[4], false);
	fixture_join(&fixture->nodes[4], &fixture->nodes[3]);
	fixture_propose(&fixture->nodes[2], 4000, 1000, 100);

	for (size_t i = 0; i < 5; i++) {
		assert_true(fixture_await_members(
			&fixture->nodes[i],
			"n1:voter n2:voter n3:voter n4:voter n5:voter"));
	}
	assert_all_have(fixture, 5000);
	fixture_stop(&fixture->nodes[0]);
	fixture_stop(&fixture->nodes[1]);
	fixture_propose(&fixture->nodes[4], 5000, 10, 100);
	assert_true(fixture_await(&fixture->nodes[3], 5010));
}

NODES_TEST(a_cluster_shrinks_from_five_to_three_to_one, GIVEN_FIVE)
{
	struct fixture *fixture = *state;
	struct fixture_node *last;

	GIVEN_CLUSTER(fixture);
	fixture_propose(&fixture->nodes[0], 0, 2000, 100);
	for (size_t i = 4; i > 0; i--) {
		struct fixture_node *leader = fixture_leader(fixture);
		struct fixture_node *k = &fixture->nodes[i];

		fixture_propose(&fixture->nodes[0], 2000 + 100 * (uint32_t)i,
				100, 100);
		assert_int_equal(fixture_change(&fixture->nodes[0],
						MEMBER_REMOVE, k->name, nullptr,
						nullptr, false),
				 0);
		assert_true(
			fixture_await_failed(k, "was removed from cluster"));
		fixture_stop(k);
		(void)leader;
	}
	last = &fixture->nodes[0];
	assert_true(fixture_await_members(last, "n1:voter"));
	assert_true(fixture_await(last, 2400));
	assert_int_equal(fixture_change(last, MEMBER_REMOVE, "n1", nullptr,
					nullptr, false),
			 STATUS_INVALID);
	assert_string_equal(last->change_text, "n1 is the only voter");
	fixture_propose(last, 5000, 10, 100);
	assert_true(fixture_await(last, 2410));
}

NODES_TEST(a_leader_may_be_removed_and_ends, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader = GIVEN_CLUSTER(fixture);
	struct fixture_node *other = other_than(fixture, leader);

	fixture_propose(other, 0, 1000, 100);
	assert_int_equal(fixture_change(leader, MEMBER_REMOVE, leader->name,
					nullptr, nullptr, false),
			 0);
	assert_true(fixture_await_failed(leader, "was removed from cluster"));
	fixture_stop(leader);
	fixture_propose(other, 1000, 10, 100);
	assert_true(fixture_await(other, 1010));

	/* The removed node cannot rejoin with its old data. */
	fixture_start(leader);
	assert_true(fixture_await_failed(leader, "raftfsctl member add"));
	fixture_stop(leader);
	fixture_propose(other, 1010, 10, 100);
	assert_true(fixture_await(other, 1020));
}

/* The node may never receive the entry that removes it. */
NODES_TEST(a_node_that_requests_its_own_removal_is_answered, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader = GIVEN_CLUSTER(fixture);
	struct fixture_node *other = other_than(fixture, leader);
	char text[32];

	assert_int_equal(fixture_change(other, MEMBER_REMOVE, other->name,
					nullptr, nullptr, false),
			 0);
	(void)snprintf(text, sizeof text, "%s is removed", other->name);
	assert_string_equal(other->change_text, text);
	assert_true(fixture_await_failed(other, "was removed from cluster"));
}

/* --- Learners ------------------------------------------------------------- */

/* Return whether the second member has acknowledged the log up to index. */
static bool has_all(const struct node_status *status, uint64_t index)
{
	return status->members[1].match >= index;
}

NODES_TEST(a_learner_reads_and_writes_and_stays_one_until_promoted, GIVEN_TWO)
{
	struct fixture *fixture = *state;
	struct fixture_node *first, *k = &fixture->nodes[1];
	raft_index index;

	fixture->election_ms = FIXTURE_STEADY_MS;
	first = GIVEN_FOUNDER(fixture);
	fixture_propose(first, 0, 500, 100);
	fixture_add(first, k, true);
	assert_true(fixture_await_members(first, "n1:voter n2:invited"));
	fixture_join(k, first);
	assert_true(fixture_await_members(k, "n1:voter n2:learner"));
	fixture_propose(k, 500, 500, 100);
	assert_all_have(fixture, 1000);
	assert_int_equal(fixture_read(k, false, &index), 0);

	/* One voter is enough: the learner counts for nothing. */
	fixture_stop(k);
	fixture_propose(first, 1000, 10, 100);
	assert_true(fixture_await(first, 1010));
	index = fixture_index(first);
	fixture_start(k);
	assert_true(fixture_await_status(first, has_all, index));

	assert_int_equal(fixture_change(k, MEMBER_PROMOTE, "n2", nullptr,
					nullptr, false),
			 0);
	assert_string_equal(k->change_text, "n2 is a voter");
	assert_true(fixture_await_members(first, "n1:voter n2:voter"));
}

/* --- Replacing ------------------------------------------------------------ */

NODES_TEST(a_wiped_node_is_replaced_under_its_name, GIVEN_THREE)
{
	struct node_status status;
	struct fixture *fixture = *state;
	struct fixture_node *k = &fixture->nodes[2];
	struct fixture_node *first = &fixture->nodes[0];

	GIVEN_CLUSTER(fixture);
	fixture_propose(first, 0, 500, 100);
	assert_all_have(fixture, 500);
	fixture_stop(k);
	fixture_wipe(k);
	fixture_start(k); /* as it was started before: with --peers */
	assert_true(fixture_await_failed(k, "raftfsctl member replace n3 "));
	fixture_stop(k);
	assert_int_equal(fixture_change(first, MEMBER_REPLACE, "n3", "n3",
					k->address, false),
			 0);

	fixture_start(k);

	/* Asking k alone is not enough: its log begins with a configuration
	 * that has the old n3. */
	assert_true(fixture_await_members(first, "n1:voter n2:voter n3:voter"));
	assert_true(fixture_await_members(k, "n1:voter n2:voter n3:voter"));
	assert_all_have(fixture, 500);
	node_status(k->node, &status);
	/* Although k has the address of the old n3. */
	assert_int_equal(status.bad_frames, 0);
	fixture_stop(first);
	fixture_propose(k, 500, 10, 100);
	assert_true(fixture_await(k, 510));
}

NODES_TEST(a_dead_node_is_replaced_by_another_name, GIVEN_FIVE)
{
	struct fixture *fixture = *state;
	struct fixture_node *first = GIVEN_FOUNDER(fixture);
	struct fixture_node *third = &fixture->nodes[2];

	fixture_add(first, &fixture->nodes[1], false);
	fixture_join(&fixture->nodes[1], first);
	assert_true(fixture_await_members(first, "n1:voter n2:voter"));
	fixture_add(first, third, false);
	fixture_join(third, first);
	assert_true(fixture_await_members(first, "n1:voter n2:voter n3:voter"));
	fixture_stop(&fixture->nodes[1]);
	assert_int_equal(fixture_change(third, MEMBER_REPLACE, "n4", "n2",
					fixture->nodes[3].address, false),
			 0);

	fixture_join(&fixture->nodes[3], third);

	assert_true(fixture_await_members(first, "n1:voter n3:voter n4:voter"));
	fixture_propose(&fixture->nodes[3], 0, 10, 100);
	assert_true(fixture_await(first, 10));
	fixture_start(&fixture->nodes[1]);
	assert_true(fixture_await_failed(&fixture->nodes[1], "was removed"));
}

/* --- Addresses ------------------------------------------------------------ */

NODES_TEST(a_member_that_moved_is_called_there, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *first = GIVEN_FOUNDER(fixture);
	struct fixture_node *k = &fixture->nodes[1];

	fixture_add(first, k, false);
	fixture_join(k, first);
	assert_true(fixture_await_members(k, "n1:voter n2:voter"));
	assert_int_equal(fixture_change(k, MEMBER_ADDRESS, "n2", nullptr,
					fixture->nodes[2].address, false),
			 0);
	fixture_stop(k);
	fixture_start(k); /* listens where the configuration has it */
	fixture_leader(fixture);
	fixture_propose(first, 0, 10, 100);
	assert_true(fixture_await(k, 10));
	assert_int_equal(fixture_change(k, MEMBER_ADD, "n3", nullptr,
					k->address, false),
			 0); /* that address is free again */
}

/* --- Failures ------------------------------------------------------------- */

static bool is_joint(const struct node_status *status, uint64_t argument)
{
	return status->raft.joint == (argument != 0);
}

/* Both halves are counted after a restart too (tests/PITFALLS.md, 37). */
NODES_TEST(a_joint_configuration_outlives_restarts, GIVEN_TWO)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader, *other;
	char voters[16];

	/* A stopped node counts as alive until it has been silent for this
	 * long. */
	fixture->election_ms = 4 * FIXTURE_STEADY_MS;
	leader = GIVEN_CLUSTER(fixture);
	other = other_than(fixture, leader);
	fixture_stop(other);
	fixture_change_begin(leader, MEMBER_REMOVE, other->name, nullptr,
			     nullptr, false);
	assert_true(fixture_await_status(leader, is_joint, true));
	fixture_stop(leader);
	assert_int_equal(fixture_change_end(leader), STATUS_UNKNOWN);
	fixture_start(leader);
	assert_true(fixture_await_status(leader, is_joint, true));
	assert_true(fixture_await_waiting(leader, "1 of 2 voters heard"));
	fixture_propose(leader, 0, 10, 100);

	fixture_start(other);

	assert_true(fixture_await(leader, 10));
	(void)snprintf(voters, sizeof voters, "%s:voter", leader->name);
	assert_true(fixture_await_members(leader, voters));
	assert_true(fixture_await_failed(other, "was removed"));
}

NODES_TEST(a_change_outlives_the_leader_it_was_asked_of, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader = GIVEN_CLUSTER(fixture);
	struct fixture_node *other = other_than(fixture, leader);
	int rc;

	fixture_change_begin(other, MEMBER_ADD, "n9", nullptr, "127.0.0.1:9",
			     true);
	fixture_stop(leader);

	rc = fixture_change_end(other);

	if (rc != 0) {
		fail_msg("%d %s", rc, other->change_text);
	}
	assert_true(fixture_await_members(
		other, "n1:voter n2:voter n3:voter n9:invited"));
}

NODES_TEST(without_a_leader_a_change_is_given_up, GIVEN_TWO)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader = GIVEN_STEADY(fixture);
	struct fixture_node *other = other_than(fixture, leader);

	fixture_stop(leader);
	fixture_change_begin(other, MEMBER_REMOVE, leader->name, nullptr,
			     nullptr, false);
	assert_true(fixture_await_waiting(other, "no quorum: 1 of 2"));
	scaled_clock_set_speed(0);
	scaled_clock_advance(LIMIT_TIMEOUT_MS);
	assert_int_equal(fixture_change_end(other), STATUS_TIMED_OUT);
	assert_non_null(strstr(other->change_text, "no quorum: 1 of 2"));

	/* Now the node knows that there is no quorum. Requests fail early until
	 * it has a leader again. */
	assert_int_equal(fixture_change(other, MEMBER_TRANSFER, nullptr,
					nullptr, nullptr, false),
			 STATUS_TIMED_OUT);
	assert_non_null(strstr(other->change_text, "no quorum: 1 of 2"));
	scaled_clock_set_speed(1);
	fixture_start(leader);
	assert_non_null(fixture_leader(fixture));
	assert_int_equal(fixture_change(other, MEMBER_ADD, "n9", nullptr,
					"127.0.0.1:9", false),
			 0);
}

/* The promotion applies whenever the node joins. The requester does not
 * wait. */
NODES_TEST(an_invited_one_is_promoted_beforehand, GIVEN_TWO)
{
	struct fixture *fixture = *state;
	struct fixture_node *first = GIVEN_FOUNDER(fixture);

	fixture_add(first, &fixture->nodes[1], true);
	scaled_clock_set_speed(0);
	assert_int_equal(fixture_change(first, MEMBER_PROMOTE, "n2", nullptr,
					nullptr, false),
			 0);
	assert_string_equal(
		first->change_text,
		"n2 will be a voter as soon as it has joined and caught up");
	scaled_clock_set_speed(1);
	fixture_join(&fixture->nodes[1], first);
	assert_true(fixture_await_members(first, "n1:voter n2:voter"));
}
