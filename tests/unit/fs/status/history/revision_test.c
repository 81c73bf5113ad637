/* SPDX-License-Identifier: Apache-2.0 */
/* Times are read as raftfsctl-history(8) says, and nothing else is a time. */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <time.h>

#include "base/text/format.h"
#include "fs/status/history/revision.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

static const char *in_utc(const char *text)
{
	static char result[FORMAT_TIME_BYTES];
	struct revision_date date;

	if (!revision_parse_time(text, 1000000000, &date)) {
		return "refused";
	}
	format_time(result, date.time_s);
	return result;
}

TEST(a_date_is_local_unless_it_names_a_zone)
{
	assert_int_equal(setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1), 0);
	assert_string_equal(in_utc("2026-03-01"), "2026-02-28T23:00:00Z");
	assert_string_equal(in_utc("2026-07-01 14:05"), "2026-07-01T12:05:00Z");
	assert_string_equal(in_utc("2026-07-01T14:05:30Z"),
			    "2026-07-01T14:05:30Z");
	assert_string_equal(in_utc("2026-07-01T14:05:30.987Z"),
			    "2026-07-01T14:05:30Z");
	assert_string_equal(in_utc("2026-07-01T23:05-02:30"),
			    "2026-07-02T01:35:00Z");
}

TEST(an_age_counts_back_from_now)
{
	assert_string_equal(in_utc("40s"), "2001-09-09T01:46:00Z");
	assert_string_equal(in_utc("2h"), "2001-09-08T23:46:40Z");
	assert_string_equal(in_utc("yesterday"), "2001-09-08T01:46:40Z");
}

TEST(a_time_is_as_exact_as_its_smallest_unit)
{
	static const struct {
		const char *text;
		int64_t unit_s;
	} cases[] = {{"2026-03-01T14:05:00", 1}, {"7200s", 1},
		     {"2026-03-01 14:05Z", 60},	 {"2h", 3600},
		     {"2026-03-01", 86400},	 {"yesterday", 86400}};
	struct revision_date date;

	for (size_t i = 0; i < COUNT_OF(cases); i++) {
		assert_true(revision_parse_time(cases[i].text, 0, &date));
		assert_int_equal(date.unit_s, cases[i].unit_s);
	}
}

TEST(anything_else_is_refused)
{
	static const char *const texts[] = {"",
					    "h",
					    "17",
					    "-2h",
					    "2hours",
					    "99999999999999999999w",
					    "2026-02-30",
					    "2026-03-01T25:00",
					    "2026-03-01x",
					    nullptr};

	for (size_t i = 0; texts[i] != nullptr; i++) {
		assert_string_equal(in_utc(texts[i]), "refused");
	}
}

static enum fs_version_state state_of_log(const struct fs_revision_reader *old)
{
	struct fs_version v;

	assert_int_equal(fs_version_in(old, "/log", &v), 0);
	return v.state;
}

TREE_TEST(a_vague_time_may_go_back_by_its_unit_to_spare_a_busy_file)
{
	struct tree_fixture *k = *state;
	int64_t now_s = time(nullptr);
	struct fs_revision_reader old;
	struct revision_range range;
	struct buffer problem = {};
	char path[] = "/log@5h", exact[] = "/log@18000s";
	int64_t time_s;

	k->level = FS_LEVEL_UNDO;
	k->trial_work_max = 0;
	for (time_s = now_s - 8LL * 3600; time_s < now_s; time_s += 60) {
		k->time_ns = (uint64_t)time_s * 1000000000;
		assert_int_equal(fixture_set(k, FS_ROOT, "log", "busy"), 0);
	}

	assert_int_equal(revision_open(fixture_reader(k), "5h", &old), 0);
	assert_int_equal(state_of_log(&old), FS_VERSION_KEPT);
	assert_int_equal(fs_revision_time(old.present, old.revision, &time_s),
			 0);
	assert_in_range(now_s - time_s, 5 * 3600 - 60, 6 * 3600 + 60);
	assert_int_equal(
		revision_open_path(old.present, path, &range, &problem), 0);
	assert_in_range(range.reader.revision - range.earliest, 59, 60);
	assert_int_equal(
		revision_open_path(old.present, exact, &range, &problem), 0);
	assert_int_equal(range.earliest, range.reader.revision);
	buffer_deinit(&problem);
}
