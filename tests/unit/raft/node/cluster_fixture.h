/* SPDX-License-Identifier: Apache-2.0 */
/* cluster_fixture.h - fixtures, assertions and wait conditions for tests with
 * complete nodes (node_fixture.h). */
#ifndef TESTS_UNIT_RAFT_NODE_CLUSTER_FIXTURE_H
#define TESTS_UNIT_RAFT_NODE_CLUSTER_FIXTURE_H

#include "tests/unit/raft/node/node_fixture.h"

/* These cmocka setups make *state a fixture with that many nodes. None runs
 * yet. */
int GIVEN_ONE(void **state);
int GIVEN_TWO(void **state);
int GIVEN_THREE(void **state);
int GIVEN_FOUR(void **state);
int GIVEN_FIVE(void **state);
int fixture_teardown(void **state);

#define NODES_TEST(name, given) TEST_WITH(name, given, fixture_teardown)

/* Start all nodes of the fixture as voters of one cluster. Return the
 * leader. */
struct fixture_node *GIVEN_CLUSTER(struct fixture *fixture);
/* Like GIVEN_CLUSTER(), with FIXTURE_STEADY_MS so that the leader does not
 * change. */
struct fixture_node *GIVEN_STEADY(struct fixture *fixture);
/* n1 has founded a cluster of its own, which others may join. */
struct fixture_node *GIVEN_FOUNDER(struct fixture *fixture);
/* Like GIVEN_FOUNDER(), with n2 as a permanent learner. Return n1. */
struct fixture_node *GIVEN_LEARNER(struct fixture *fixture);
/* Add k to the cluster of `by`. If stay is true, k is a permanent learner. */
void fixture_add(struct fixture_node *by, const struct fixture_node *k,
		 bool stay);
/* Start k, which joins the cluster of that member. */
void fixture_join(struct fixture_node *k, const struct fixture_node *member);
/* Return n1 or n2, whichever is not k. */
struct fixture_node *other_than(struct fixture *fixture,
				const struct fixture_node *k);
/* Assert that all running nodes have applied the same `count` numbers. */
void assert_all_have(struct fixture *fixture, size_t count);

struct node_status status_of(const struct fixture_node *k);
/* Conditions for fixture_await_status(). */
bool begins_after(const struct node_status *status, uint64_t index);
bool has_links(const struct node_status *status, uint64_t members);
bool has_applied_all(const struct node_status *status, uint64_t unused);
bool has_failed(const struct node_status *status, uint64_t snapshots);

#endif
