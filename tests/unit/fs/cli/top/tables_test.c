/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: what the daemon counts arrives in the metrics, and from there in the
 * rates, latencies and bars of `raftfsctl top`. Its logs and events fit 80 by 24. */
#include <locale.h>
#include <string.h>

#include "base/mem.h"
#include "fs/cli/top/tables.h"
#include "fs/status/metrics.h"
#include "fs/status/node/status.h"
#include "kv/status/status.h"
#include "tests/lib/unit.h"

enum { NOW_MS = 100000 };

static struct kv_status status;
static struct metrics counted;
static struct sample before, now;
static struct buffer frame;
static uint64_t lag_max;

static int setup(void **)
{
	status = (struct kv_status){
		.name = "n1",
		.node.founded = true,
		.node.raft.role = RAFT_LEADER,
		.quorum = true,
		.node.raft.commit = 100,
		.node.raft.last = 100,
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

static int teardown(void **)
{
	sample_deinit(&before);
	sample_deinit(&now);
	(void)setlocale(LC_CTYPE, "C");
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
	now.status = json_loads(buffer_text(&frame), 0, nullptr);
	buffer_reset(&frame);
	metrics_text(&status, &health, nullptr, &counted, &frame);
	now.metrics = mem_strdup(buffer_text(&frame));
	buffer_reset(&frame);
	tables_top(&page, &before, &now, &lag_max);
	page_render(&page, false, &frame);
	buffer_deinit(&page.text);
}

static void assert_has(const char *text, const char *part)
{
	if (strstr(text, part) == nullptr) {
		fail_msg("no \"%s\" in:\n%s", part, text);
	}
}

#define FIXTURE_TEST(name) TEST_WITH(name, setup, teardown)

FIXTURE_TEST(a_bucket_includes_its_bound_and_all_below)
{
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

FIXTURE_TEST(rates_and_times_are_those_of_the_last_interval)
{
	metric_add(&counted.commit, 3000000000);
	two_seconds_pass();
	for (int i = 0; i < 10; i++) {
		metric_add(&counted.commit, 7000000);
	}
	two_seconds_pass();
	assert_has(buffer_text(&frame),
		   " 11          5       7.50       9.95\n");
}

FIXTURE_TEST(a_new_daemon_gives_no_negative_rate)
{
	counted.failures[0] = 50;
	two_seconds_pass();
	counted.failures[0] = 2;
	counted.started_ns = 1000000000;
	two_seconds_pass();
	assert_has(buffer_text(&frame), "failed            2          - ");
}

FIXTURE_TEST(without_reports_only_the_leader_knows_the_lag)
{
	two_seconds_pass();
	assert_has(buffer_text(&frame), "#.......    ]      -      7\n");
	assert_null(strstr(now.metrics, "n3"));
	status.node.raft.role = RAFT_FOLLOWER;
	status.node.members[1].match = 0;
	two_seconds_pass();
	assert_null(strstr(now.metrics, "member_lag"));
	assert_has(buffer_text(&frame),
		   "n2       follower  up             -  [ unknown ");
}

FIXTURE_TEST(a_bar_follows_a_node_that_catches_up)
{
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

static const char *drawn(void (*table)(struct page *, const struct sample *),
			 size_t rows)
{
	struct page page = {.columns = 80, .rows = rows};

	table(&page, &now);
	assert_in_range(page_line_count(&page), 1, rows);
	buffer_reset(&frame);
	page_render(&page, false, &frame);
	buffer_deinit(&page.text);
	for (const char *at = buffer_text(&frame); *at != '\0'; at++) {
		assert_in_range(strcspn(at, "\n"), 0, 79);
		assert_true(*at == '\n' || (*at >= ' ' && *at <= '~'));
	}
	return buffer_text(&frame);
}

static json_t *report(const char *name, int commit, int last)
{
	return json_pack("{sssssisisi}", "name", name, "role", "follower",
			 "commit", commit, "applied", commit, "last", last);
}

FIXTURE_TEST(bars_show_committed_uncommitted_and_missing_entries)
{
	two_seconds_pass();
	now.overview = json_pack("{s[oo]}", "members", report("n1", 100, 102),
				 report("n2", 95, 96));
	assert_has(drawn(log_table, 6), "LOG 79 to 104 ");
	assert_has(buffer_text(&frame),
		   "[######################++  ]    100      0\n");
	assert_has(buffer_text(&frame),
		   "[#################+....    ]     95      5\n");
}

FIXTURE_TEST(a_coarse_bar_hides_no_lag)
{
	status.node.raft.commit = status.applied = 1000000000;
	two_seconds_pass();
	now.overview = json_pack("{s[oo]}", "members",
				 report("n1", 999999999, 999999999),
				 report("n2", 0, 0));
	assert_has(drawn(log_table, 6),
		   "[##############.   ]  999999999          1\n");
	assert_has(buffer_text(&frame),
		   "catching up    0  [...............   ]");
}

static json_t *event(int time_ms, const char *kind, const char *text)
{
	return json_pack("{sissss}", "time_ms", time_ms, "kind", kind, "text",
			 text);
}

static json_t *renaming(const char *from, const char *to)
{
	return json_pack("{sssssssssssi}", "time", "2020-01-01T00:00:00.000Z",
			 "node", "n1", "kind", "rename", "old_path", from,
			 "path", to, "index", 7);
}

FIXTURE_TEST(no_flood_of_events_hides_the_last_election)
{
	json_t *events = json_pack("[oo]", event(2, "election", "n2 elected"),
				   event(1, "election", "n1 elected"));

	now.overview = json_pack("{so}", "events", events);
	now.changes = json_array();
	for (int i = 10; i < 50; i++) {
		json_array_append_new(events, event(i, "link", "lost contact"));
		json_array_append_new(now.changes, renaming("/a", "/b"));
	}
	assert_has(drawn(event_table, 8), "  n2 elected\n");
	assert_has(buffer_text(&frame), "  lost contact\n");
	assert_has(buffer_text(&frame), "  n1 renamed /a -> /b (index 7)\n");
	assert_null(strstr(buffer_text(&frame), "n1 elected"));
}

FIXTURE_TEST(names_are_escaped_and_keep_to_one_line)
{
	char path[300] = "";

	memset(path, 'x', sizeof path - 1);
	now.overview = json_pack("{s[o]}", "events", event(1, "link", "\033c"));
	now.changes = json_pack("[oo]", renaming("/\033[2J\n", "/\005\303\244"),
				renaming(path, path));
	assert_has(drawn(event_table, 5),
		   " /\\033[2J\\012 -> /\\005\\303\\244 ");
	assert_has(buffer_text(&frame), "xxx -> ...xxx");
}

FIXTURE_TEST(letters_are_wrapped_by_their_width)
{
	struct page page = {.columns = 9};

	assert_non_null(setlocale(LC_CTYPE, "C.UTF-8"));
	page_wrap(&page, 0, "\\303\\244e\u0301\u00fc \u65e5\u672c a");
	frame = page.text;
	assert_string_equal(buffer_text(&frame),
			    "\u00e4e\u0301\u00fc \u65e5\u672c\na\n");
}

FIXTURE_TEST(only_visible_letters_are_restored)
{
	static const char text[] = "\\033\\302\\233\\342\\200\\256\\342\\200"
				   "\\213\\377\\134303\\244\\303\\30\\";
	struct page page = {.columns = 80};

	assert_non_null(setlocale(LC_CTYPE, "C.UTF-8"));
	page_wrap(&page, 0, text);
	frame = page.text;
	assert_has(buffer_text(&frame), text);
}

FIXTURE_TEST(advice_wraps_under_its_column)
{
	struct page page = {.columns = 15};

	page_wrap(&page, 2, "start raftfs there");
	frame = page.text;
	assert_string_equal(buffer_text(&frame), "start raftfs\n  there\n");
}

FIXTURE_TEST(the_table_of_health_has_the_notes)
{
	struct page page = {.columns = 80};

	two_seconds_pass();
	now.health = json_loads(
		"{\"notes\": [{\"what\": \"a\"}, {\"what\": \"b\"}]}", 0,
		nullptr);
	tables_health(&page, &now);
	buffer_reset(&frame);
	page_render(&page, false, &frame);
	assert_has(buffer_text(&frame), "\n\nnote: a\nnote: b\n\nMEMBER");
	buffer_deinit(&page.text);
}

FIXTURE_TEST(health_ends_with_the_worst_problem)
{
	static const char end[] = "\n\nCHECK    STATE     DETAILS\n"
				  "member   warning   c\n"
				  "                   -> d\n"
				  "quorum   critical  a\n"
				  "                   -> b\n";
	struct page page = {.columns = 80};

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
