/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a leader transfers its leadership to another voter when it stops or
 * is told to, and keeps it if that voter is down. */
#include <stddef.h>
#include <stdint.h>

#include "raft/node/node_internal.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/node/cluster_fixture.h"

NODES_TEST(leadership_goes_where_it_is_wanted, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader = GIVEN_STEADY(fixture);
	struct fixture_node *other = other_than(fixture, leader);

	fixture_propose(leader, 0, 1000, 100);
	assert_int_equal(fixture_change(other, MEMBER_TRANSFER, other->name,
					nullptr, nullptr, false),
			 0);
	assert_ptr_equal(fixture_leader(fixture), other);
	assert_int_equal(fixture_change(other, MEMBER_TRANSFER, nullptr,
					nullptr, nullptr, false),
			 0);
	assert_ptr_not_equal(fixture_leader(fixture), other);
	assert_int_equal(fixture_change(other, MEMBER_TRANSFER, "n8", nullptr,
					nullptr, false),
			 STATUS_NOT_FOUND);
	assert_all_have(fixture, 1000);
}

static bool has_another(const struct node_status *status, uint64_t not_this)
{
	return status->raft.leader != 0 && status->raft.leader != not_this;
}

/* The others get a new leader without waiting for an election timeout. */
NODES_TEST(a_leader_hands_over_before_it_ends, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader = GIVEN_STEADY(fixture);
	struct fixture_node *other = other_than(fixture, leader);
	struct node_status before, after;

	node_status(other->node, &before);
	fixture_stop(leader);

	assert_true(fixture_await_status(other, has_another, leader->id));
	assert_int_equal(
		fixture_leader(fixture)->node->election_events.candidate_reason,
		RAFT_BECAUSE_TRANSFER);
	node_status(other->node, &after);
	assert_int_equal(after.raft.term, before.raft.term + 1);
}

struct hand_over {
	struct fixture_node *from, *to;
};

/* Repeat the request, as kv does. A target that has not saved lately counts as
 * too far behind. */
static bool hands_over(const struct node_status *status, uint64_t argument)
{
	const struct hand_over *h = (const void *)(uintptr_t)argument;

	if (status->raft.leader != h->to->id) {
		node_hand_over(h->from->node, h->to->id);
	}
	return status->raft.leader == h->to->id;
}

/* kv requests this when the leader's disk is nearly full. */
NODES_TEST(a_leader_hands_over_when_it_is_told_to, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader = GIVEN_STEADY(fixture);
	struct fixture_node *other = other_than(fixture, leader);
	const struct hand_over h = {leader, other};

	fixture_propose(leader, 0, 1000, 100);

	assert_true(fixture_await_status(leader, hands_over, (uintptr_t)&h));
	node_hand_over(leader->node, leader->id); /* it does not lead */
	assert_all_have(fixture, 1000);
	assert_ptr_equal(fixture_leader(fixture), other);
}

/* The leader would accept no proposals during the attempt. */
NODES_TEST(a_leader_does_not_hand_over_to_an_absent_voter, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader = GIVEN_STEADY(fixture);
	struct fixture_node *other = other_than(fixture, leader);
	struct node_status status;
	raft_index index;

	fixture_stop(other);
	fixture_propose(leader, 0, 1000, 100);
	assert_true(fixture_await(leader, 1000));
	node_hand_over(leader->node, other->id);
	for (int turns = 0; turns < 2; turns++) {
		assert_int_equal(fixture_read(leader, true, &index), 0);
	}

	node_status(leader->node, &status);
	assert_string_equal(status.transfer, "");
}
