/* SPDX-License-Identifier: Apache-2.0 */
/* slow */
/* Promise: the commit index of what a node has delivered is soon durable. That
 * costs a lone change one sync, and a stream of changes or an idle node none.
 *
 * Time is counted in heartbeats of 50 ms, which a busy machine delays as it
 * does everything else. */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/mem.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/node/cluster_fixture.h"

/* What all nodes together have done to their logs and files `committed`. */
static atomic_uint writes, log_syncs, index_syncs;
/* The index that the file `committed` of a node had at its last sync. */
static _Atomic raft_index synced[2];
static struct fixture *watched;

/* Return the node that has this file, if its name begins like that; else -1. */
static int owner_of(int fd, const char *name)
{
	char link[64], wanted[128], path[PATH_MAX] = "";

	snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
	if (readlink(link, path, sizeof path - 1) < 0) {
		return -1;
	}
	for (int i = 0; i < 2; i++) {
		snprintf(wanted, sizeof wanted, "%s/%s",
			 watched->nodes[i].directory, name);
		if (strstr(path, wanted) != nullptr) {
			return i;
		}
	}
	return -1;
}

ssize_t pwrite(int fd, const void *buf, size_t n, off_t offset)
{
	writes += owner_of(fd, "committed") >= 0 ||
		  owner_of(fd, "log/log-0") >= 0;
	return syscall(SYS_pwrite64, fd, buf, n, offset);
}

/* Nothing is really synced, so that a slow disk does not count as a delay. */
int fdatasync(int fildes)
{
	int node = owner_of(fildes, "committed");
	uint8_t index[8];

	log_syncs += owner_of(fildes, "log/log-0") >= 0;
	if (node >= 0 && pread(fildes, index, 8, 0) == 8) {
		index_syncs++;
		synced[node] = get_le64(index);
	}
	return 0;
}

static uint64_t heartbeats(const struct fixture_node *leader)
{
	return status_of(leader).raft.counters.appends_sent;
}

static bool has_sent(const struct node_status *status, uint64_t appends)
{
	return status->raft.counters.appends_sent >= appends;
}

static bool both_have_synced(const struct node_status *status, uint64_t)
{
	return synced[0] == status->raft.last && synced[1] == status->raft.last;
}

static void change(struct fixture_node *leader, uint32_t number)
{
	fixture_propose(leader, number, 1, 100);
	assert_true(fixture_await(leader, number + 1));
}

static void assert_is_synced_soon(struct fixture_node *leader)
{
	uint64_t began = heartbeats(leader);

	assert_true(fixture_await_status(leader, both_have_synced, 0));
	assert_in_range(heartbeats(leader) - began, 0, 40);
}

static struct fixture_node *GIVEN_IDLE_PAIR(struct fixture *fixture)
{
	struct fixture_node *leader;

	watched = fixture;
	synced[0] = synced[1] = 0;
	leader = GIVEN_STEADY(fixture);
	change(leader, 0);
	assert_true(fixture_await_status(leader, both_have_synced, 0));
	writes = log_syncs = index_syncs = 0;
	return leader;
}

NODES_TEST(a_lone_change_costs_one_more_sync_and_then_nothing, GIVEN_TWO)
{
	struct fixture_node *leader = GIVEN_IDLE_PAIR(*state);

	change(leader, 1);

	assert_is_synced_soon(leader);
	assert_true(fixture_await_status(leader, has_sent,
					 heartbeats(leader) + 30));
	assert_int_equal(log_syncs, 2);
	assert_int_equal(index_syncs, 2);
	assert_int_equal(writes, 4);
}

NODES_TEST(a_stream_of_changes_is_synced_only_when_it_pauses, GIVEN_TWO)
{
	struct fixture_node *leader = GIVEN_IDLE_PAIR(*state);
	uint64_t now = clock_ms(), end = now + 1700;
	unsigned pauses = 1; /* its end; a busy machine makes more */

	for (uint32_t i = 1; now < end && i < FIXTURE_NUMBERS_MAX; i++) {
		uint64_t before = now;

		change(leader, i);
		now = clock_ms();
		pauses += now - before >= 150 ? 2 : 0;
	}

	assert_is_synced_soon(leader);
	assert_in_range(index_syncs, 2, 2 * pauses);
}

static bool has_synced_once(void *)
{
	return index_syncs == 1;
}

static void run_in(const struct fixture_node *k, const char *words)
{
	char *command = mem_printf("cd '%s' && %s", k->directory, words);

	assert_int_equal(system(command), 0);
	mem_free(command);
}

/* The previous daemon may have been killed before its sync. A stop would save
 * the index in the log, so the log is put back as it was before. */
NODES_TEST(a_start_without_a_quorum_syncs_the_index_it_finds, GIVEN_TWO)
{
	struct fixture *fixture = *state;
	struct fixture_node *leader = GIVEN_IDLE_PAIR(fixture);
	struct fixture_node *follower = other_than(fixture, leader);

	run_in(follower, "cp log/log-0* ..");
	fixture_stop(follower);
	fixture_stop(leader);
	run_in(follower, "mv ../log-0* log");

	fixture_start(follower);

	assert_true(fixture_await_until(has_synced_once, nullptr));
}
