/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a node knows after 20 s that it is stalled, and where. One that advances,
 * however slowly, is not stalled. */
#include <stddef.h>
#include <stdint.h>

#include "raft/node/peers/own_progress.h"
#include "tests/lib/unit.h"

static struct own_progress progress;
static struct own_progress_sample now;
static enum node_progress verdict;

static void sweep(unsigned count)
{
	while (count-- > 0) {
		verdict = own_progress_sweep(&progress, &now);
	}
}

static void reach(raft_index index)
{
	now.last = now.saved = now.commit = now.applied = index;
}

static int setup(void **)
{
	progress = (struct own_progress){};
	now = (struct own_progress_sample){.leader_commit = 10};
	reach(10);
	sweep(1);
	return 0;
}

TEST_WITH(an_idle_node_and_a_busy_one_keep_up, setup, nullptr)
{
	sweep(100);
	assert_int_equal(verdict, NODE_KEEPS_UP);
	for (unsigned i = 0; i < 100; i++) {
		reach(now.leader_commit);
		now.last = now.leader_commit += 50;
		sweep(1);
	}
	assert_int_equal(verdict, NODE_KEEPS_UP);
}

TEST_WITH(a_stall_begins_after_20_s_and_ends_at_once, setup, nullptr)
{
	now.leader_commit = 1000;
	sweep(39);
	assert_int_equal(verdict, NODE_KEEPS_UP);
	sweep(1);
	assert_int_equal(verdict, NODE_STALLED_UNKNOWN);
	reach(1000);
	sweep(1);
	assert_int_equal(verdict, NODE_KEEPS_UP);
}

TEST_WITH(arriving_entries_do_not_hide_a_stalled_log, setup, nullptr)
{
	for (unsigned i = 0; i < 100; i++) {
		now.applied = now.commit = ++now.last;
		sweep(1);
	}
	assert_int_equal(verdict, NODE_STALLED_DISK);
}

TEST_WITH(saved_entries_do_not_hide_a_stalled_database, setup, nullptr)
{
	for (unsigned i = 0; i < 100; i++) {
		now.saved = now.commit = ++now.last;
		sweep(1);
	}
	assert_int_equal(verdict, NODE_STALLED_DISK);
}

TEST_WITH(one_entry_may_take_any_time, setup, nullptr)
{
	now.leader_commit = 1000;
	for (unsigned i = 0; i < 100; i++) {
		now.part_bytes += 1024;
		sweep(1);
	}
	assert_int_equal(verdict, NODE_SLOW_LINE);
}

TEST_WITH(an_entry_that_keeps_restarting_is_no_progress, setup, nullptr)
{
	now.leader_commit = 1000;
	for (unsigned i = 0; i < 100; i++) {
		now.part_bytes = i % 2 == 0 ? 1024 : 0;
		sweep(1);
	}
	assert_int_equal(verdict, NODE_STALLED_UNKNOWN);
}

TEST_WITH(a_slow_disk_is_not_a_slow_line, setup, nullptr)
{
	now.leader_commit = 1000;
	for (unsigned i = 0; i < 100; i++) {
		reach(10 + i / 20);
		now.last += 8;
		sweep(1);
	}
	assert_int_equal(verdict, NODE_SLOW_DISK);
}

TEST_WITH(a_snapshot_may_take_any_time, setup, nullptr)
{
	now.leader_commit = 1000;
	now.transfer = 1;
	for (unsigned i = 0; i < 100; i++) {
		now.transfer_work = i / 20;
		sweep(1);
	}
	assert_int_equal(verdict, NODE_SLOW_SNAPSHOT);
	now.is_loading = true;
	sweep(100);
	assert_int_equal(verdict, NODE_SLOW_SNAPSHOT);
}

TEST_WITH(a_snapshot_that_keeps_restarting_is_no_progress, setup, nullptr)
{
	now.leader_commit = 1000;
	for (unsigned i = 0; i < 100; i++) {
		now.transfer = 1 + i / 7;
		now.transfer_work += i % 7 < 2;
		sweep(1);
	}
	assert_int_equal(verdict, NODE_STALLED_UNKNOWN);
}
