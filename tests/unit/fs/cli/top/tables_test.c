/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: what the daemon counts arrives in the metrics, and from there in the
 * rates, latencies and bars of `raftfsctl top`. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "base/mem.h"
#include "fs/cli/top/tables.h"
#include "fs/status/metrics.h"
#include "fs/status/status.h"
#include "kv/status/status.h"

enum { NOW_MS = 100000 };

static struct kv_status status;
static struct metrics counted;
static struct sample before, now;
static struct buffer frame;
static uint64_t lag_max;

static int setup(void **state)
{
	(void)state;
	status = (struct kv_status){
		.name = "n1",
		.node.founded = true,
		.node.raft.role = RAFT_LEADER,
		.quorum = true,
		.node.raft.commit = 100,
		.applied = 100,
		.node.member_count = 3,
		.node.raft.self = 1,
		.taken_ms = NOW_MS,
		.node.members = {{.id = 1,
				  .name = "n1",
				  .standing = WIRE_VOTER,
				  .connected = true},
				 {.id = 2,
				  .name = "n2",
				  .standing = WIRE_VOTER,
				  .connected = true,
				  .heard = NOW_MS - 1,
				  .match = 93},
				 {.name = "n3", .standing = WIRE_INVITED}},
	};
	memset(&counted, 0, sizeof counted);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	sample_deinit(&before);
	sample_deinit(&now);
	buffer_deinit(&frame);
	return 0;
}

static void two_seconds_pass(void)
{
	static const struct health health;
	struct page page = {.columns = 80};

	sample_deinit(&before);
	before = now;
	now.taken_ms += 2000;
	buffer_reset(&frame);
	status_json(&status, KV_READS_FRESH, &frame);
	now.status = json_loads(buffer_text(&frame), 0, NULL);
	buffer_reset(&frame);
	metrics_text(&status, &health, NULL, &counted, &frame);
	now.metrics = mem_strdup(buffer_text(&frame));
	buffer_reset(&frame);
	tables_top(&page, &before, &now, &lag_max);
	page_render(&page, false, &frame);
	buffer_deinit(&page.text);
}

static void assert_has(const char *text, const char *part)
{
	if (strstr(text, part) == NULL) {
		fail_msg("no \"%s\" in:\n%s", part, text);
	}
}

static void a_bucket_includes_its_bound_and_all_below(void **state)
{
	(void)state;
	metric_add(&counted.log_sync, 500000000);
	metric_add(&counted.log_sync, 500000001);
	metric_add(&counted.log_sync, 60000000000);
	two_seconds_pass();
	assert_has(now.metrics,
		   "raftfs_log_sync_seconds_bucket{le=\"0.25\"} 0\n"
		   "raftfs_log_sync_seconds_bucket{le=\"0.5\"} 1\n"
		   "raftfs_log_sync_seconds_bucket{le=\"1\"} 2\n");
	assert_has(now.metrics,
		   "raftfs_log_sync_seconds_bucket{le=\"+Inf\"} 3\n"
		   "raftfs_log_sync_seconds_sum 61.000000\n"
		   "raftfs_log_sync_seconds_count 3\n");
}

static void rates_and_times_are_those_of_the_last_interval(void **state)
{
	(void)state;
	metric_add(&counted.commit, 3000000000);
	two_seconds_pass();
	for (int i = 0; i < 10; i++) {
		metric_add(&counted.commit, 7000000);
	}
	two_seconds_pass();
	assert_has(buffer_text(&frame),
		   " 11          5       7.50       9.95\n");
}

static void a_new_daemon_gives_no_negative_rate(void **state)
{
	(void)state;
	counted.failures[0] = 50;
	two_seconds_pass();
	counted.failures[0] = 2;
	counted.started_ns = 1000000000;
	two_seconds_pass();
	assert_has(buffer_text(&frame), "failed            2          - ");
}

static void only_the_leader_reports_the_lag_of_members(void **state)
{
	(void)state;
	two_seconds_pass();
	assert_has(buffer_text(&frame), "follower      up              7 ");
	assert_null(strstr(now.metrics, "n3"));
	status.node.raft.role = RAFT_FOLLOWER;
	two_seconds_pass();
	assert_null(strstr(now.metrics, "member_lag"));
	assert_has(buffer_text(&frame), "follower      up              - ");
}

static void a_bar_follows_a_node_that_catches_up(void **state)
{
	(void)state;
	counted.leader_commit = 8100;
	two_seconds_pass();
	status.applied = 2100;
	two_seconds_pass();
	assert_has(buffer_text(&frame),
		   "catching up  25% [######..................] 6000 entries");
	status.applied = 8090;
	two_seconds_pass();
	assert_null(strstr(buffer_text(&frame), "catching up"));
}

static void advice_wraps_under_its_column(void **state)
{
	struct page page = {.columns = 15};

	(void)state;
	page_wrap(&page, 2, "start raftfs there");
	frame = page.text;
	assert_string_equal(buffer_text(&frame), "start raftfs\n  there\n");
}

static void the_table_of_health_has_the_notes(void **state)
{
	struct page page = {.columns = 80};

	(void)state;
	two_seconds_pass();
	now.health = json_loads(
		"{\"notes\": [{\"what\": \"a\"}, {\"what\": \"b\"}]}", 0, NULL);
	tables_health(&page, &now);
	buffer_reset(&frame);
	page_render(&page, false, &frame);
	assert_has(buffer_text(&frame), "\n\nnote: a\nnote: b\n\nMEMBER");
	buffer_deinit(&page.text);
}

static void health_ends_with_the_worst_problem(void **state)
{
	static const char end[] = "\n\nCHECK    STATE     DETAILS\n"
				  "member   warning   c\n"
				  "                   -> d\n"
				  "quorum   critical  a\n"
				  "                   -> b\n";
	struct page page = {.columns = 80};

	(void)state;
	two_seconds_pass();
	now.severity = HEALTH_CRITICAL;
	now.health =
		json_pack("{s:[{ssssssss}, {ssssssss}]}", "problems", "about",
			  "quorum", "severity", "critical", "what", "a",
			  "action", "b", "about", "member", "severity",
			  "warning", "what", "c", "action", "d");
	tables_health(&page, &now);
	buffer_reset(&frame);
	page_render(&page, false, &frame);
	assert_string_equal(buffer_text(&frame) + frame.size - strlen(end),
			    end);
	buffer_deinit(&page.text);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_bucket_includes_its_bound_and_all_below),
		TEST(the_table_of_health_has_the_notes),
		TEST(health_ends_with_the_worst_problem),
		TEST(rates_and_times_are_those_of_the_last_interval),
		TEST(a_new_daemon_gives_no_negative_rate),
		TEST(only_the_leader_reports_the_lag_of_members),
		TEST(a_bar_follows_a_node_that_catches_up),
		TEST(advice_wraps_under_its_column),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
