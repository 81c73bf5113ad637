/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a path gets one spelling, and is below another one only by whole names. */
#include "base/text/path_text.h"

#include "tests/lib/unit.h"

static void assert_appends(const char *start, const char *path,
			   const char *wanted, size_t dotted_size)
{
	struct buffer plain = {};

	buffer_printf(&plain, "%s", start);
	assert_int_equal(path_text_append(path, &plain), dotted_size);
	assert_string_equal(buffer_text(&plain), wanted);
	buffer_deinit(&plain);
}

TEST(spare_slashes_are_dropped)
{
	assert_appends("", "", "", 0);
	assert_appends("", "///", "", 0);
	assert_appends("", "//a///b/", "/a/b", 0);
	assert_appends("/top", "a", "/top/a", 0);
}

TEST(dots_are_applied_and_the_last_is_reported)
{
	assert_appends("", "/a/./b", "/a/b", 4);
	assert_appends("", "/a/b/..//c", "/a/c", 7);
	assert_appends("", "/./a/../", "", 7);
	assert_appends("/top/a", "../b", "/top/b", 2);
}

TEST(the_root_is_its_own_parent)
{
	assert_appends("", "/../../a", "/a", 6);
}

TEST(other_names_with_dots_stay)
{
	assert_appends("", "/.../.a/a./..b", "/.../.a/a./..b", 0);
}

TEST(only_whole_names_count_as_below)
{
	assert_string_equal(path_text_below("/a/b/c", "/a"), "/b/c");
	assert_string_equal(path_text_below("/a", "/a"), "");
	assert_null(path_text_below("/ab", "/a"));
	assert_null(path_text_below("/a", "/a/b"));
	assert_null(path_text_below("/", "/a"));
}

TEST(the_root_has_two_spellings)
{
	assert_string_equal(path_text_below("/a", "/"), "/a");
	assert_string_equal(path_text_below("/a", ""), "/a");
	assert_string_equal(path_text_below("/", ""), "");
	assert_string_equal(path_text_below("", "/"), "");
}
