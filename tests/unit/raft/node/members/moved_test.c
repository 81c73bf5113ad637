/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a member that was down while the others changed their addresses
 * finds them again, through --join or because they connect to it. A node that
 * hears a leader but cannot reach it does not report that all is well. */
#include <string.h>

#include "tests/lib/unit.h"
#include "tests/unit/raft/node/cluster_fixture.h"

static void move(struct fixture *fixture, struct fixture_node *k,
		 const char *to)
{
	assert_int_equal(fixture_change(fixture_leader(fixture), MEMBER_ADDRESS,
					k->name, nullptr, to, false),
			 0);
	fixture_stop(k);
	fixture_start(k);
	assert_string_equal(status_of(k).listens, to);
}

/* n3 is stopped. n1 and n2 have moved to the addresses of n4 and n5. */
static struct fixture_node *GIVEN_OTHERS_MOVED(struct fixture *fixture)
{
	struct fixture_node *away = &fixture->nodes[2];

	fixture->count = 3;
	GIVEN_CLUSTER(fixture);
	fixture_propose(&fixture->nodes[0], 0, 10, 8);
	assert_all_have(fixture, 10);
	fixture_stop(away);
	move(fixture, &fixture->nodes[0], fixture->nodes[3].address);
	move(fixture, &fixture->nodes[1], fixture->nodes[4].address);
	fixture_leader(fixture);
	return away;
}

static void THEN_IT_IS_BACK(struct fixture *fixture, struct fixture_node *k)
{
	assert_true(fixture_await_status(k, has_links, 3));
	fixture_propose(k, 10, 10, 8);
	assert_all_have(fixture, 20);
	assert_string_equal(status_of(k).waiting, "");
}

NODES_TEST(a_returning_node_finds_moved_members_by_join, GIVEN_FIVE)
{
	struct fixture *fixture = *state;
	struct fixture_node *away = GIVEN_OTHERS_MOVED(fixture);

	away->join = fixture->nodes[3].address;
	fixture_start(away);

	THEN_IT_IS_BACK(fixture, away);
}

/* The node needs no option, as documented, because the others connect to it. */
NODES_TEST(a_returning_node_finds_moved_members_when_they_connect, GIVEN_FIVE)
{
	struct fixture *fixture = *state;
	struct fixture_node *away = GIVEN_OTHERS_MOVED(fixture);

	away->alone = true;
	fixture_start(away);

	THEN_IT_IS_BACK(fixture, away);
}

/* The configuration has an address for the leader at which no node listens. */
NODES_TEST(a_leader_that_is_only_heard_is_no_quorum, GIVEN_FOUR)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader, *k;

	fixture->count = 3;
	leader = GIVEN_STEADY(fixture);
	k = other_than(fixture, leader);
	assert_int_equal(fixture_change(leader, MEMBER_ADDRESS, leader->name,
					nullptr, fixture->nodes[3].address,
					false),
			 0);
	fixture_propose(leader, 0, 10, 8);
	assert_all_have(fixture, 10);
	fixture_stop(k);
	k->alone = true;
	fixture_start(k);

	assert_true(fixture_await_waiting(k,
					  "leads and is heard, but this node "
					  "does not reach it: connection"));
	assert_int_equal(status_of(k).raft.leader_heard, 0);
}

/* The others still dial the node's old address. */
NODES_TEST(an_unannounced_move_is_reported_with_the_command_to_run, GIVEN_FOUR)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = &fixture->nodes[2];

	fixture->count = 3;
	GIVEN_CLUSTER(fixture);
	fixture_stop(k);
	k->listen = fixture->nodes[3].address;
	fixture_start(k);

	assert_true(fixture_await_waiting(
		k, "; n1: answers, but does not call (firewall? if moved: "
		   "raftfsctl member address n3"));
	assert_int_equal(fixture_change(&fixture->nodes[0], MEMBER_ADDRESS,
					"n3", nullptr, k->listen, false),
			 0);
	assert_true(fixture_await_status(k, has_links, 3));
}
