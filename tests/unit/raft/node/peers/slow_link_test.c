/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a node waits longer for a peer only if its line is slow, or may be. */
#include <stddef.h>
#include <stdint.h>

#include "raft/node/node_internal.h"
#include "raft/node/peers/slow_link.h"
#include "tests/lib/unit.h"

static struct conn in, out;
static struct peer peer;
static struct node node;
static unsigned graces;

int __wrap_driver_step(struct node *n, struct raft_event *ev);

int __wrap_driver_step(struct node *, struct raft_event *ev)
{
	assert_int_equal(ev->kind, RAFT_EV_DATA_ARRIVED);
	assert_int_equal(ev->data_arrived.peer, peer.member.id);
	graces++;
	return 0;
}

static int setup(void **)
{
	in = out = (struct conn){};
	peer = (struct peer){
		.state = PEER_UP, .links = 1, .in = &in, .out = &out};
	node.now = 1000;
	node.links.peers[0] = &peer;
	node.links.peer_count = 1;
	return 0;
}

TEST_WITH(a_slow_frame_is_remembered_for_a_minute, setup, nullptr)
{
	assert_false(slow_link_may_exist(&node));
	in.slow_part_moved = node.now;
	node.now += 59999;
	assert_true(slow_link_leads_to(&node, &peer));
	assert_true(slow_link_may_exist(&node));
	node.now++;
	assert_false(slow_link_may_exist(&node));
}

TEST_WITH(a_link_may_be_slow_until_a_frame_is_complete, setup, nullptr)
{
	in.whole.size = FLIGHT_FIRST_BYTES;
	assert_true(slow_link_may_exist(&node));
	assert_false(slow_link_leads_to(&node, &peer));
	in.whole.size = 0;
	assert_false(slow_link_may_exist(&node));
}

/* So the failover after a kill takes no longer. */
TEST_WITH(a_closed_connection_ends_the_doubt, setup, nullptr)
{
	in.whole.size = FLIGHT_FIRST_BYTES;
	in.slow_part_moved = node.now;
	peer.in = nullptr;
	assert_false(slow_link_may_exist(&node));
}

static bool gets_grace_after(raft_ms silence_ms)
{
	graces = 0;
	node.now += 1000;
	node.raft.leader_heard = node.now - silence_ms;
	slow_link_iterate(&node);
	return graces > 0;
}

TEST_WITH(a_slow_leader_may_be_silent_for_two_election_timeouts, setup, nullptr)
{
	node.options.core.election_ms = 500;
	node.raft.leader = peer.member.id = 2;
	assert_false(gets_grace_after(400));

	in.slow_part_moved = node.now;
	assert_true(gets_grace_after(400));
	assert_true(gets_grace_after(1000));
	assert_false(gets_grace_after(1001));
}
