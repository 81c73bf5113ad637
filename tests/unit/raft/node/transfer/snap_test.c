/* SPDX-License-Identifier: Apache-2.0 */
/* slow */
/* Promise: a follower that needs compacted entries catches up through a
 * snapshot, and a new node starts with one. snap_cut_test.c tests failures
 * during the transfer. */
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "tests/lib/unit.h"
#include "tests/unit/raft/node/transfer/transfer_fixture.h"

static bool has_sent(const struct node_status *status, uint64_t count)
{
	return status->snapshots.sent >= count;
}

static bool has_taken(const struct node_status *status, uint64_t bytes)
{
	return status->snapshots.bytes_taken >= bytes;
}

#define FIXTURE_TEST(name) NODES_TEST(name, GIVEN_THREE_WITH_BALLAST)

FIXTURE_TEST(a_follower_behind_the_compacted_log_catches_up)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader;
	struct fixture_node *away = GIVEN_ONE_AWAY(fixture, &leader);

	fixture_start(away);
	assert_all_have(fixture, 100 + LONG);
	fixture_propose(away, 1000, 50, 8);
	assert_all_have(fixture, 150 + LONG);

	assert_int_equal(away->loaded, 1);
	assert_int_equal(leader->made, 1);
	assert_true(fixture_await_status(leader, has_sent, 1));
	assert_int_equal(snapshots_of(away).installed, 1);
	assert_true(snapshots_of(away).bytes_taken > (uint64_t)BALLAST * MIB);
	assert_true(status_of(away).raft.first > 100 + LONG);

	/* Its log begins after the snapshot at the next start, too. */
	fixture_stop(away);
	fixture_start(away);
	fixture_propose(leader, 2000, 50, 8);
	assert_all_have(fixture, 200 + LONG);
	assert_int_equal(away->loaded, 1);
}

FIXTURE_TEST(writes_go_on_while_it_is_sent)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader, *away;

	fixture->snapshot_rate =
		(uint64_t)2 * MIB; /* so it takes four seconds */
	away = GIVEN_ONE_AWAY(fixture, &leader);
	fixture_start(away);
	assert_true(fixture_await_status(away, has_taken, MIB));
	fixture_propose(leader, 1000, 500, 4096);
	assert_true(fixture_await(leader, 600 + LONG));
	assert_int_equal(snapshots_of(away).installed, 0);

	assert_all_have(fixture, 600 + LONG);
	assert_int_equal(away->loaded, 1);
}

/* --- Members -------------------------------------------------------------- */

static void write_beyond_the_log(struct fixture_node *k, raft_index has)
{
	size_t count = fixture_applied(k);

	fixture_propose(k, (uint32_t)count, LONG, MIB);
	assert_true(fixture_await(k, count + LONG));
	node_flushed(k->node, fixture_index(k));
	assert_true(fixture_await_status(k, begins_after, has));
}

FIXTURE_TEST(a_newcomer_gets_compacted_entries_by_snapshot)
{
	struct fixture *fixture = *state;
	struct fixture_node *first = GIVEN_FOUNDER(fixture);
	struct fixture_node *k = &fixture->nodes[1];

	write_beyond_the_log(first, 1);
	fixture_add(first, k, false);
	fixture_join(k, first);

	assert_true(fixture_await_members(k, "n1:voter n2:voter"));
	fixture_propose(k, 1000, 10, 8);
	assert_all_have(fixture, LONG + 10);
	assert_int_equal(k->loaded, 1);

	/* The node gets its configuration from the state. */
	fixture_stop(k);
	fixture_start(k);
	fixture_propose(k, 2000, 10, 8);
	assert_all_have(fixture, LONG + 20);
}

/* tests/PITFALLS.md, 34 and 35: the configurations of the old log are gone
 * with it. */
FIXTURE_TEST(a_returning_node_takes_the_snapshots_configuration)
{
	struct fixture *fixture = *state;
	struct fixture_node *first = GIVEN_FOUNDER(fixture);
	struct fixture_node *away = &fixture->nodes[1],
			    *third = &fixture->nodes[2];

	fixture_add(first, away, true);
	fixture_join(away, first);
	assert_true(fixture_await_members(away, "n1:voter n2:learner"));
	fixture_propose(first, 0, 10, 8);
	assert_true(fixture_await(away, 10));
	fixture_stop(away);
	fixture_add(first, third, false);
	fixture_join(third, first);
	assert_true(
		fixture_await_members(first, "n1:voter n2:learner n3:voter"));
	write_beyond_the_log(first, away->applied);
	fixture_start(away);

	assert_true(
		fixture_await_members(away, "n1:voter n2:learner n3:voter"));
	fixture_propose(away, 1000, 10, 8);
	assert_all_have(fixture, 10 + LONG + 10);
	assert_int_equal(away->loaded, 1);
}

/* --- The rate ------------------------------------------------------------- */

static double seconds(void)
{
	struct timespec t;

	clock_gettime(CLOCK_MONOTONIC, &t);
	return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

FIXTURE_TEST(the_rate_is_kept)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader, *away;
	double began;

	fixture->snapshot_rate = (uint64_t)4 * MIB;
	away = GIVEN_ONE_AWAY(fixture, &leader);
	began = seconds();
	fixture_start(away);
	assert_all_have(fixture, 100 + LONG);

	assert_true(seconds() - began > 0.9 * (double)BALLAST / 4);
}

FIXTURE_TEST(a_suspect_leader_sends_none_and_keeps_its_quorum)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader;
	struct fixture_node *away = GIVEN_ONE_AWAY(fixture, &leader);
	struct fixture_node *other = fixture->nodes;
	uint64_t failed = snapshots_of(leader).failed;

	while (other == leader || other == away) {
		other++;
	}
	leader->is_suspect = true;
	fixture_start(away);
	assert_true(fixture_await_status(leader, has_failed, failed + 1));

	assert_int_equal(fixture_change(leader, MEMBER_REMOVE, other->name,
					nullptr, nullptr, false),
			 STATUS_INVALID);
	assert_non_null(strstr(leader->change_text, "needs a snapshot"));
	assert_int_equal(away->loaded, 0);
	assert_int_equal(fixture_change(leader, MEMBER_REMOVE, away->name,
					nullptr, nullptr, false),
			 0);
}
