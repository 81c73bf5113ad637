/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a time gets a warning exactly if its version lacks an earlier change of
 * the path. */
#include <stddef.h>
#include <stdint.h>

#include "fs/status/history/revision_gap.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

static struct tree_fixture fixture;
static struct tree_fixture *const k = &fixture;
static struct buffer text;

/* The next operation is made at this time after 2033-05-18T03:34:00Z. */
static void at(uint64_t ms)
{
	k->time_ns = (2000000040000 + ms) * 1000000;
}

static const char *warning(const char *path, int64_t second)
{
	int64_t time_s = 2000000040 + second;
	struct fs_revision_reader past;
	struct fs_dated_revision found;

	assert_int_equal(fs_revision_at(fixture_reader(k), time_s, INT32_MAX,
					&found),
			 0);
	assert_int_equal(fs_revision_reader_init(&past, fixture_reader(k),
						 found.revision),
			 0);
	buffer_reset(&text);
	assert_int_equal(revision_gap_describe(&past, path, time_s, &text), 0);
	return buffer_text(&text);
}

static int setup(void **)
{
	fixture_open(k);
	k->level = FS_LEVEL_HISTORY;
	at(0);
	GIVEN_TEXT(k, FS_ROOT, "c", "old");
	at(100);
	GIVEN_TEXT(k, FS_ROOT, "other", "old");
	return 0;
}

static int teardown(void **)
{
	fixture_close(k);
	buffer_deinit(&text);
	return 0;
}

#define FIXTURE_TEST(name) TEST_WITH(name, setup, teardown)

FIXTURE_TEST(a_change_before_the_time_is_named)
{
	const char *expected = "the last version before that time is 2 of "
			       "2033-05-18T03:34:01Z, which lacks a change "
			       "made at 2033-05-18T03:35:10.000Z";

	at(70000);
	assert_int_equal(fixture_set(k, FS_ROOT, "c", "good"), 0);
	at(75000);
	assert_int_equal(fixture_set(k, FS_ROOT, "c", "bad"), 0);

	assert_string_equal(warning("/c", 73), expected);
	assert_string_equal(warning("//c", 73), expected);
	assert_string_equal(warning("/", 73), expected);
	assert_string_equal(warning("/other", 73), "");
	assert_string_equal(warning("/c", 70), "");
	assert_string_equal(warning("/c", 76), "");
}

FIXTURE_TEST(an_interval_may_begin_within_a_second)
{
	struct fs_op replace = {
		.kind = FS_OP_REPLACE, .dir = FS_ROOT, .flags = FS_MERGE};

	at(200);
	assert_int_equal(fixture_apply(k, &(struct fs_op){.kind = FS_OP_STAGE}),
			 0);
	replace.source = k->result.attr.ino;
	at(300);
	assert_int_equal(fixture_apply(k, &replace), 0);
	at(400);
	assert_int_equal(fixture_set(k, FS_ROOT, "c", "good"), 0);
	at(5000);
	assert_int_equal(fixture_set(k, FS_ROOT, "c", "bad"), 0);

	assert_string_not_equal(warning("/c", 3), "");
	assert_string_equal(warning("/other", 3), "");
}
