/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/raft/node/transfer/transfer_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

int GIVEN_THREE_WITH_BALLAST(void **state)
{
	struct fixture *fixture;

	(void)GIVEN_THREE(state);
	fixture = *state;
	for (size_t i = 0; i < fixture->count; i++) {
		fixture->nodes[i].ballast = BALLAST;
	}
	/* The test writes so much that a shared disk can stall a node. */
	fixture->election_ms = FIXTURE_STEADY_MS;
	fixture->log_bytes = FIXTURE_SHORT_LOG_BYTES;
	return 0;
}

struct node_snapshots snapshots_of(struct fixture_node *k)
{
	return status_of(k).snapshots;
}

struct fixture_node *GIVEN_ONE_AWAY(struct fixture *fixture,
				    struct fixture_node **leader)
{
	struct fixture_node *away;

	fixture_start_all(fixture);
	*leader = fixture_leader(fixture);
	away = *leader == &fixture->nodes[2] ? &fixture->nodes[1]
					     : &fixture->nodes[2];
	fixture_propose(*leader, 0, 100, 8);
	for (size_t i = 0; i < fixture->count; i++) {
		assert_true(fixture_await(&fixture->nodes[i], 100));
	}
	fixture_stop(away);
	fixture_propose(*leader, 100, LONG, MIB);
	for (size_t i = 0; i < fixture->count; i++) {
		struct fixture_node *k = &fixture->nodes[i];

		if (k->node != nullptr) {
			assert_true(fixture_await(k, 100 + LONG));
			node_flushed(k->node, fixture_index(k));
			assert_true(fixture_await_status(k, begins_after,
							 away->applied));
		}
	}
	/* A stall during these writes may have caused an election. */
	*leader = fixture_leader(fixture);
	return away;
}
