/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a node joins a cluster that it was added to, even if it is restarted
 * while it does; any other node is refused and told what to do. */
#include <stddef.h>
#include <stdint.h>

#include "raft/transport/local_address.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/node/cluster_fixture.h"

NODES_TEST(a_removed_node_that_is_added_again_comes_back, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *k = &fixture->nodes[2];
	struct fixture_node *first = &fixture->nodes[0];

	GIVEN_CLUSTER(fixture);
	assert_int_equal(fixture_change(first, MEMBER_REMOVE, "n3", nullptr,
					nullptr, false),
			 0);
	assert_true(fixture_await_failed(k, "was removed"));
	fixture_stop(k);
	fixture_add(first, k, false);
	fixture_start(k);
	assert_true(fixture_await_members(k, "n1:voter n2:voter n3:voter"));
	fixture_propose(k, 0, 10, 100);
	assert_all_have(fixture, 10);
}

static bool is_founded(const struct node_status *status, uint64_t)
{
	return status->founded;
}

static bool has_entries(const struct node_status *status, uint64_t count)
{
	return status->raft.last >= count;
}

/* The log begins long before the node was a member. So the first configurations
 * that the node sees do not include it. */
NODES_TEST(a_newcomer_may_be_restarted_at_any_time, GIVEN_TWO)
{
	struct fixture *fixture = *state;
	struct fixture_node *first = GIVEN_FOUNDER(fixture);
	struct fixture_node *k = &fixture->nodes[1];

	fixture_propose(first, 0, 50000, 100);
	assert_true(fixture_await(first, 50000));
	fixture_add(first, k, false);
	fixture_join(k, first);
	assert_true(fixture_await_status(k, is_founded, 0));
	fixture_stop(k);
	for (uint64_t last = 1; last < 20000; last *= 20) {
		fixture_start(k);
		assert_true(fixture_await_status(k, has_entries, last));
		fixture_stop(k);
	}
	fixture_start(k);
	assert_true(fixture_await_members(k, "n1:voter n2:voter"));
	assert_all_have(fixture, 50000);
}

NODES_TEST(an_uninvited_node_is_told_the_command_to_add_it, GIVEN_TWO)
{
	struct fixture *fixture = *state;
	struct fixture_node *first = GIVEN_FOUNDER(fixture);
	struct fixture_node *k = &fixture->nodes[1];

	fixture_join(k, first);
	assert_true(fixture_await_failed(k, "raftfsctl member add n2"));
	fixture_stop(k);
	fixture_add(first, k, false);
	fixture_start(k);
	assert_true(fixture_await_members(k, "n1:voter n2:voter"));
}

NODES_TEST(a_node_that_cannot_bind_its_address_does_not_join, GIVEN_TWO)
{
	struct fixture *fixture = *state;
	struct fixture_node *first = GIVEN_FOUNDER(fixture);
	struct fixture_node *k = &fixture->nodes[1];

	if (!local_address_has_network()) {
		skip(); /* The node would wait for its address, as at a boot. */
	}
	assert_int_equal(fixture_change(first, MEMBER_ADD, "n2", nullptr,
					"[100::1]:7420", false),
			 0);
	fixture_join(k, first);
	assert_true(
		fixture_await_failed(k, "not have the address [100::1]:7420"));
	fixture_stop(k);
	assert_int_equal(fixture_change(first, MEMBER_ADDRESS, "n2", nullptr,
					k->address, false),
			 0);
	fixture_start(k);
	assert_true(fixture_await_members(k, "n1:voter n2:voter"));
}

NODES_TEST(a_member_of_another_cluster_does_not_join, GIVEN_TWO)
{
	struct fixture *fixture = *state;
	struct fixture_node *first = GIVEN_FOUNDER(fixture);
	struct fixture_node *k = &fixture->nodes[1];

	k->alone = true;
	fixture_start(k);
	assert_true(fixture_await_members(k, "n2:voter"));
	fixture_stop(k);
	k->alone = false;
	fixture_add(first, k, false);

	fixture_join(k, first);

	assert_true(fixture_await_failed(k, "holds a cluster of one"));
	fixture_propose(first, 0, 10, 100);
	assert_true(fixture_await(first, 10));
}
