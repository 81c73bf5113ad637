/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a trace gives each change the times of its own entry, counts exactly,
 * and does nothing while it is off. The test is the clock. */
#include <pthread.h>
#include <stddef.h>

#include "base/clock.h"
#include "base/metrics/trace.h"
#include "tests/lib/unit.h"

static _Atomic uint64_t now_us = 1;
static atomic_uint clock_reads;
static const char keys[20000];

uint64_t clock_ns(void)
{
	atomic_fetch_add_explicit(&clock_reads, 1, memory_order_relaxed);
	return now_us * 1000;
}

static struct trace_summary stop_trace(void)
{
	struct trace_summary summary;

	assert_true(trace_stop(1, &summary));
	return summary;
}

static void pass_after(uint64_t us, enum trace_point point, uint64_t last)
{
	now_us += us;
	trace_entries(point, last);
}

TEST(a_point_reads_no_clock_while_it_is_off)
{
	trace_start(1);
	(void)stop_trace();
	clock_reads = 0;

	trace_change(TRACE_REQUESTED, keys);
	trace_appended(0, 1);
	trace_entries(TRACE_APPLIED, 1);
	trace_answered(keys, 1);

	assert_int_equal(clock_reads, 0);
}

TEST(a_step_counts_from_what_the_point_waited_for)
{
	struct trace_summary s;

	trace_start(1);
	trace_change(TRACE_REQUESTED, keys);
	now_us += 5;
	trace_change(TRACE_PROPOSED, keys);
	trace_appended(6, 2);
	pass_after(10, TRACE_SAVE_BEGUN, 8);
	pass_after(10, TRACE_SENT, 8);
	pass_after(50, TRACE_ACK_RECEIVED, 8);
	pass_after(3, TRACE_ACK_RECEIVED, 8);
	pass_after(4, TRACE_COMMITTED, 8);
	pass_after(20, TRACE_DURABLE, 8);
	pass_after(30, TRACE_APPLIED, 8);
	trace_answered(keys, 7);
	now_us += 8;
	trace_change(TRACE_REPLIED, keys);
	s = stop_trace();

	assert_int_equal(s.changes, 1);
	assert_int_equal(s.entries, 2);
	assert_int_equal(s.syncs, 1);
	assert_int_equal(s.own[TRACE_DURABLE].step_p50_us, 87);
	assert_int_equal(s.own[TRACE_ACK_RECEIVED].step_p50_us, 50);
	assert_int_equal(s.own[TRACE_COMMITTED].step_p50_us, 7);
	assert_int_equal(s.own[TRACE_REPLIED].total_p50_us, 140);
	assert_int_equal(s.other[TRACE_APPLIED].count, 1);
	assert_int_equal(s.other[TRACE_APPLIED].total_p50_us, 127);
}

TEST(reads_and_overwritten_entries_leave_no_times)
{
	struct trace_summary s;

	trace_start(1);
	trace_change(TRACE_REQUESTED, keys);
	trace_change(TRACE_REPLIED, keys);
	trace_appended(0, 3);
	pass_after(100, TRACE_DURABLE, 3);
	trace_appended(0, 1);
	pass_after(9, TRACE_APPLIED, 1);
	s = stop_trace();

	assert_int_equal(s.own[TRACE_REQUESTED].count, 0);
	assert_int_equal(s.other[TRACE_APPENDED].count, 1);
	assert_int_equal(s.other[TRACE_APPLIED].total_p99_us, 9);
}

TEST(percentiles_cover_more_entries_than_there_are_slots)
{
	struct timeline_row row;

	trace_start(1);
	for (uint64_t i = 1; i <= 10000; i++) {
		trace_appended(i - 1, 1);
		pass_after(i < 10000 ? i : 1ULL << 40, TRACE_APPLIED, i);
	}
	row = stop_trace().other[TRACE_APPLIED];

	assert_int_equal(row.count, 10000);
	assert_in_range(row.total_p50_us, 4950, 5000);
	assert_in_range(row.total_p99_us, 9801, 9900);
}

static void *change_all_at_once(void *unused)
{
	for (size_t i = 0; i < sizeof keys; i++) {
		trace_change(TRACE_PROPOSED, &keys[i]);
	}
	trace_appended(0, sizeof keys);
	trace_entries(TRACE_APPLIED, sizeof keys);
	for (size_t i = 0; i < sizeof keys; i++) {
		trace_answered(&keys[i], i + 1);
	}
	return unused;
}

TEST(counts_stay_right_when_threads_overfill_the_tables)
{
	pthread_t thread;

	trace_start(1);
	assert_int_equal(pthread_create(&thread, nullptr, change_all_at_once,
					nullptr),
			 0);
	change_all_at_once(nullptr);
	pthread_join(thread, nullptr);

	assert_int_equal(stop_trace().changes, 40000);
}

TEST(a_trace_may_be_replaced_while_points_are_passed)
{
	struct trace_summary s;
	pthread_t thread;

	trace_start(2);
	assert_int_equal(pthread_create(&thread, nullptr, change_all_at_once,
					nullptr),
			 0);
	trace_start(1);
	assert_false(trace_stop(2, &s));
	assert_true(trace_stop(1, &s));
	pthread_join(thread, nullptr);
}
