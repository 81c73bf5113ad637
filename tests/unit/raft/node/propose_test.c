/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: any event that may have lost a proposal or its refusal is reported
 * as a change of the route to the leader. A refusal is not lost because there
 * is no connection to send it on. */
#include <stdio.h>
#include <unistd.h>

#include "base/mem.h"
#include "raft/transport/wire.h"
#include "tests/lib/fakes/caller.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/node/cluster_fixture.h"

/* The leader uses a new connection before the follower has noticed the end of
 * the old one. A refusal may have been lost with the old one. */
NODES_TEST(a_replaced_connection_is_a_new_route, GIVEN_THREE)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader = GIVEN_CLUSTER(fixture);
	struct fixture_node *follower =
		&fixture->nodes[leader == &fixture->nodes[0]];
	struct buffer hello = {};
	size_t ways;
	int fd;

	pthread_mutex_lock(&follower->mutex);
	ways = follower->ways;
	pthread_mutex_unlock(&follower->mutex);

	caller_hello(leader, follower, &hello);
	fd = caller_dial(follower);
	caller_say(fd, buffer_bytes(&hello));

	assert_true(fixture_await_ways(follower, ways + 1));
	buffer_deinit(&hello);
	assert_true(caller_is_closed(fd)); /* the leader dials again */
	fixture_propose(follower, 0, 50, 8);
	assert_true(fixture_await(follower, 50));
}

/* Encode a PROPOSE as frame 1, followed by garbage. When the node closes the
 * connection because of the garbage, it has answered the PROPOSE. */
static void GIVEN_PROPOSE_AND_NOISE(struct buffer *out)
{
	struct entry *e = entry_new(ENTRY_COMMAND, "12345678", 8);
	uint8_t noise[FRAME_HEADER_BYTES];
	size_t start = frame_begin(out);

	wire_encode_propose(out, 2, &e, 1, nullptr);
	frame_seal(out, start, WIRE_PROPOSE, 1);
	entry_unref(e);
	for (size_t i = 0; i < sizeof noise; i++) {
		noise[i] = 0xff;
	}
	buffer_append(out, noise, sizeof noise);
}

NODES_TEST(a_refusal_waits_for_a_route, GIVEN_TWO)
{
	struct fixture *fixture = *state;
	struct fixture_node *alone = &fixture->nodes[0],
			    *gone = &fixture->nodes[1];
	struct buffer calls = {}, answer = {};
	struct caller_ear ear = {};
	struct wire_message *message = mem_alloc(sizeof *message);
	struct bytes body;
	int fd;

	(void)GIVEN_CLUSTER(fixture);
	fixture_stop(gone);
	assert_true(fixture_await_waiting(alone, "no quorum: 1 of 2"));
	caller_hello(gone, alone, &calls);
	GIVEN_PROPOSE_AND_NOISE(&calls);
	fd = caller_dial(alone);
	caller_say(fd, buffer_bytes(&calls));
	assert_true(caller_is_closed(fd));

	ear.fd = caller_called(gone);
	caller_hello(gone, alone, &answer);
	caller_say(ear.fd, buffer_bytes(&answer));

	assert_true(caller_hears(&ear, WIRE_REFUSED, &body));
	assert_int_equal(wire_decode(body, WIRE_REFUSED, message), 0);
	assert_int_equal(message->refused.reason, STATUS_NOT_LEADER);
	close(ear.fd);
	mem_free(message);
	buffer_deinit(&ear.in);
	buffer_deinit(&calls);
	buffer_deinit(&answer);
}
