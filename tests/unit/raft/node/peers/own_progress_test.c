/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a node knows after 20 s that it is stalled, and where. One that advances,
 * however slowly, is not stalled. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "raft/node/peers/own_progress.h"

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

static void an_idle_node_and_a_busy_one_keep_up(void **)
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

static void a_stall_begins_after_20_s_and_ends_at_once(void **)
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

static void arriving_entries_do_not_hide_a_stalled_log(void **)
{
	for (unsigned i = 0; i < 100; i++) {
		now.applied = now.commit = ++now.last;
		sweep(1);
	}
	assert_int_equal(verdict, NODE_STALLED_DISK);
}

static void saved_entries_do_not_hide_a_stalled_database(void **)
{
	for (unsigned i = 0; i < 100; i++) {
		now.saved = now.commit = ++now.last;
		sweep(1);
	}
	assert_int_equal(verdict, NODE_STALLED_DISK);
}

static void one_entry_may_take_any_time(void **)
{
	now.leader_commit = 1000;
	for (unsigned i = 0; i < 100; i++) {
		now.part_bytes += 1024;
		sweep(1);
	}
	assert_int_equal(verdict, NODE_SLOW_LINE);
}

static void an_entry_that_keeps_restarting_is_no_progress(void **)
{
	now.leader_commit = 1000;
	for (unsigned i = 0; i < 100; i++) {
		now.part_bytes = i % 2 == 0 ? 1024 : 0;
		sweep(1);
	}
	assert_int_equal(verdict, NODE_STALLED_UNKNOWN);
}

static void a_slow_disk_is_not_a_slow_line(void **)
{
	now.leader_commit = 1000;
	for (unsigned i = 0; i < 100; i++) {
		reach(10 + i / 20);
		now.last += 8;
		sweep(1);
	}
	assert_int_equal(verdict, NODE_SLOW_DISK);
}

static void a_snapshot_may_take_any_time(void **)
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

static void a_snapshot_that_keeps_restarting_is_no_progress(void **)
{
	now.leader_commit = 1000;
	for (unsigned i = 0; i < 100; i++) {
		now.transfer = 1 + i / 7;
		now.transfer_work += i % 7 < 2;
		sweep(1);
	}
	assert_int_equal(verdict, NODE_STALLED_UNKNOWN);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(an_idle_node_and_a_busy_one_keep_up,
				       setup),
		cmocka_unit_test_setup(
			a_stall_begins_after_20_s_and_ends_at_once, setup),
		cmocka_unit_test_setup(
			arriving_entries_do_not_hide_a_stalled_log, setup),
		cmocka_unit_test_setup(
			saved_entries_do_not_hide_a_stalled_database, setup),
		cmocka_unit_test_setup(one_entry_may_take_any_time, setup),
		cmocka_unit_test_setup(
			an_entry_that_keeps_restarting_is_no_progress, setup),
		cmocka_unit_test_setup(a_slow_disk_is_not_a_slow_line, setup),
		cmocka_unit_test_setup(a_snapshot_may_take_any_time, setup),
		cmocka_unit_test_setup(
			a_snapshot_that_keeps_restarting_is_no_progress, setup),
	};

	return cmocka_run_group_tests_name("raft/node/peers/own_progress",
					   tests, nullptr, nullptr);
}
