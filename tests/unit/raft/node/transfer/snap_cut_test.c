/* SPDX-License-Identifier: Apache-2.0 */
/* slow */
/* Promise: a node that needs a snapshot catches up despite failures of itself,
 * its leader or their connection. It always reaches the same state as the
 * others. */
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/node/transfer/transfer_fixture.h"

static bool has_installed(const struct node_status *status, uint64_t count)
{
	return status->snapshots.installed >= count;
}

static bool has_sent(const struct node_status *status, uint64_t count)
{
	return status->snapshots.sent >= count;
}

static bool has_taken(const struct node_status *status, uint64_t bytes)
{
	return status->snapshots.bytes_taken >= bytes;
}

static bool has_kept(const struct node_status *status, uint64_t bytes)
{
	return status->snapshots.bytes_kept >= bytes;
}

#define FIXTURE_TEST(name) NODES_TEST(name, GIVEN_THREE_WITH_BALLAST)

/* --- What goes wrong ------------------------------------------------------ */

FIXTURE_TEST(an_interrupted_transfer_is_resumed)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader, *away;
	struct node_snapshots sent;

	fixture->snapshot_rate =
		MIB; /* so that the transfer is still running */
	away = GIVEN_ONE_AWAY(fixture, &leader);
	fixture_start(away);
	assert_true(fixture_await_status(away, has_taken, (uint64_t)5 * MIB));
	fixture_stop(away);
	assert_int_equal(away->loaded, 0);
	assert_true(fixture_await_status(leader, has_failed, 1));
	fixture_start(away);
	assert_all_have(fixture, 100 + LONG);

	/* Data that the node already had was not sent again. */
	assert_true(fixture_await_status(leader, has_sent, 1));
	sent = snapshots_of(leader);
	assert_true(sent.bytes_kept >= (size_t)4 * MIB);
	assert_true(sent.bytes_sent < (uint64_t)(BALLAST + 5) * MIB);
	assert_int_equal(away->loaded, 1);
}

/* The other node's snapshot has most files in common with the first one's. */
FIXTURE_TEST(a_new_leader_resumes_the_old_leaders_transfer)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader, *away, *other;

	/* The transfer must still be running when the leader has handed
	 * over. */
	fixture->snapshot_rate = MIB;
	away = GIVEN_ONE_AWAY(fixture, &leader);
	fixture_start(away);
	assert_true(fixture_await_status(away, has_taken, (uint64_t)5 * MIB));
	fixture_stop(leader);
	other = fixture_leader(fixture);
	assert_ptr_not_equal(other, away);
	assert_all_have(fixture, 100 + LONG);

	assert_true(fixture_await_status(other, has_sent, 1));
	assert_true(snapshots_of(other).bytes_kept >= (size_t)4 * MIB);
	assert_int_equal(away->loaded, 1);
	fixture_start(leader);
	fixture_propose(leader, 1000, 10, 8);
	assert_all_have(fixture, 110 + LONG);
}

/* The node neither votes nor follows until it has loaded the snapshot. */
FIXTURE_TEST(the_leader_may_change_while_it_is_loaded)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader;
	struct fixture_node *away = GIVEN_ONE_AWAY(fixture, &leader);

	fixture_hold_load(away);
	fixture_start(away);
	assert_true(fixture_await_load(away));
	fixture_stop(leader);
	fixture_start(leader);
	fixture_propose(leader, 1000, 10, 8);
	assert_true(fixture_await(leader, 110 + LONG));
	assert_int_equal(snapshots_of(away).installed, 0);
	fixture_release_load(away);

	assert_all_have(fixture, 110 + LONG);
	assert_true(fixture_await_status(away, has_installed, 1));
	fixture_propose(away, 2000, 10, 8);
	assert_all_have(fixture, 120 + LONG);
}

/* The node then has the state of the snapshot, but may still have the old
 * log. */
FIXTURE_TEST(a_node_recovers_from_a_stop_during_an_install)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader;
	struct fixture_node *away = GIVEN_ONE_AWAY(fixture, &leader);

	fixture_hold_load(away);
	fixture_start(away);
	assert_true(fixture_await_load(away));
	fixture_stop(away); /* releases the load and waits for it */
	assert_int_equal(away->loaded, 1);
	fixture_start(away);

	assert_all_have(fixture, 100 + LONG);
	fixture_propose(away, 1000, 10, 8);
	assert_all_have(fixture, 110 + LONG);
	assert_int_equal(away->loaded, 1);
}

/* --- Crashes -------------------------------------------------------------- */

/* Replace the data directory with a copy that the fixture has made. */
static void go_back_to(struct fixture_node *k, const char *copy)
{
	char *command =
		mem_printf("rm -r '%s' && mv '%s/%s' '%s'", k->directory,
			   k->fixture->root, copy, k->directory);

	assert_int_equal(system(command), 0);
	mem_free(command);
}

FIXTURE_TEST(a_node_recovers_from_a_crash_before_the_state_swap)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader;
	struct fixture_node *away = GIVEN_ONE_AWAY(fixture, &leader);

	away->keep_before = "kept";
	fixture_start(away);
	assert_all_have(fixture, 100 + LONG);
	fixture_stop(away);
	away->keep_before = nullptr;
	go_back_to(away, "kept");
	fixture_forget(away);

	/* The node has its old log, and the whole snapshot is staged. */
	fixture_start(away);
	assert_all_have(fixture, 100 + LONG);
	assert_int_equal(away->loaded, 2);
	assert_true(fixture_await_status(leader, has_kept,
					 (uint64_t)BALLAST * MIB));
	fixture_propose(away, 1000, 10, 8);
	assert_all_have(fixture, 110 + LONG);
}

FIXTURE_TEST(a_node_recovers_from_a_crash_before_the_log_reset)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader;
	struct fixture_node *away = GIVEN_ONE_AWAY(fixture, &leader);
	raft_index installed;

	away->keep_after = "kept";
	fixture_start(away);
	assert_all_have(fixture, 100 + LONG);
	fixture_stop(away);
	away->keep_after = nullptr;
	installed = away->installed.index;
	assert_int_equal(installed, away->applied);
	go_back_to(away, "kept");

	/* The node has the state of the snapshot and the old log. */
	fixture_start(away);
	assert_true(fixture_await_status(away, begins_after, installed - 1));
	fixture_propose(away, 1000, 10, 8);
	assert_all_have(fixture, 110 + LONG);
	assert_int_equal(away->loaded, 1);
}
