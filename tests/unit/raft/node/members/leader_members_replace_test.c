/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a running node cannot be replaced under its own name, but one that
 * has just ended can. Withdrawing an invitation does not remove the member. */
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "tests/lib/fakes/caller.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/node/cluster_fixture.h"

/* --- Given ---------------------------------------------------------------- */

#define THREE "n1:voter n2:voter n3:voter"

static int replace(struct fixture_node *by, const struct fixture_node *old,
		   const struct fixture_node *k)
{
	return fixture_change(by, MEMBER_REPLACE, k->name, old->name,
			      k->address, false);
}

static int take_away(struct fixture_node *by, const char *name)
{
	return fixture_change(by, MEMBER_REMOVE, name, nullptr, nullptr, false);
}

static void assert_runs(struct fixture_node *by, const struct fixture_node *k)
{
	char line[192];

	assert_int_equal(replace(by, k, k), STATUS_BUSY);
	(void)snprintf(
		line, sizeof line,
		"%s is running and answers, so it needs no replacement; to "
		"give it up all the same, stop it first, or remove it",
		k->name);
	assert_string_equal(by->change_text, line);
}

/* A replacement for n3 was invited under that name. Then the old n3 has
 * returned with all its data. */
static struct fixture_node *GIVEN_INVITED_AND_RUNNING(struct fixture *fixture)
{
	struct fixture_node *k = &fixture->nodes[2];

	GIVEN_CLUSTER(fixture);
	fixture_stop(k);
	assert_int_equal(replace(fixture_leader(fixture), k, k), 0);
	fixture_start(k);
	for (size_t i = 0; i < 3; i++) {
		assert_true(fixture_await_members(
			&fixture->nodes[i],
			"n1:voter n2:voter n3:voter n3:invited"));
	}
	return k;
}

/* --- Replacing ------------------------------------------------------------ */

NODES_TEST(a_running_node_is_not_replaced_under_its_name, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader = GIVEN_STEADY(fixture);
	struct fixture_node *other = other_than(fixture, leader);

	assert_runs(leader, leader);
	assert_runs(other, leader);
	assert_runs(leader, other);
	assert_runs(other, other);

	assert_true(fixture_await_members(leader, THREE));
	assert_true(fixture_await_members(other, THREE));
}

NODES_TEST(a_learner_that_runs_is_not_replaced_either, GIVEN_TWO)
{
	struct fixture *fixture = *state;
	struct fixture_node *first = GIVEN_LEARNER(fixture);
	struct fixture_node *k = &fixture->nodes[1];

	assert_runs(first, k);

	fixture_stop(k);
	fixture_wipe(k);
	assert_int_equal(replace(first, k, k), 0);
	fixture_start(k);
	assert_true(fixture_await_members(k, "n1:voter n2:learner"));
}

/* The node was heard a moment ago, as after a kill. The leader's connection to
 * it looks open, as after a power cut. */
NODES_TEST(a_node_that_just_stopped_can_be_replaced, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = &fixture->nodes[2];
	struct fixture_node *leader;
	int fd;

	GIVEN_CLUSTER(fixture);
	fixture_stop(k);
	leader = fixture_leader(fixture);
	fd = caller_links(k, leader);
	fixture_wipe(k);

	assert_int_equal(replace(leader, k, k), 0);

	k->join = leader->address;
	fixture_start(k);
	assert_true(fixture_await_members(k, THREE));
	close(fd);
}

/* The old node leaves only when the new one has joined, so no vote is missing
 * in between. */
NODES_TEST(a_running_node_can_be_replaced_under_another_name, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *first = GIVEN_FOUNDER(fixture);
	struct fixture_node *old = &fixture->nodes[1];
	struct fixture_node *k = &fixture->nodes[2];

	fixture_add(first, old, false);
	fixture_join(old, first);
	assert_true(fixture_await_members(old, "n1:voter n2:voter"));

	assert_int_equal(replace(first, old, k), 0);

	fixture_join(k, first);
	assert_true(fixture_await_members(k, "n1:voter n3:voter"));
	assert_true(fixture_await_failed(old, "was removed"));
}

/* --- Invitations ---------------------------------------------------------- */

NODES_TEST(an_invitation_is_taken_back_without_the_member, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = GIVEN_INVITED_AND_RUNNING(fixture);
	struct fixture_node *leader = fixture_leader(fixture);

	assert_int_equal(take_away(other_than(fixture, leader), "n3"), 0);
	assert_string_equal(other_than(fixture, leader)->change_text,
			    "the invitation of n3 is withdrawn; n3 itself "
			    "stays a voter; repeat the command to remove it");
	assert_true(fixture_await_members(leader, THREE));
	assert_true(fixture_await_members(k, THREE));
	fixture_propose(k, 0, 10, 100);
	assert_all_have(fixture, 10);

	assert_int_equal(take_away(&fixture->nodes[0], "n3"), 0);
	assert_string_equal(fixture->nodes[0].change_text, "n3 is removed");
	assert_true(fixture_await_failed(k, "was removed"));
}
