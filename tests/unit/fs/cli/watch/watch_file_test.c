/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: NAME.watch is read as people write it, or refused with the line and the cause. */
#include <stdlib.h>

#include "fs/cli/watch/watch_file.h"

#include "base/status.h"
#include "tests/lib/unit.h"

static void assert_gives(const char *text, enum watch_setting setting,
			 const char *value)
{
	CLEANUP(watch_file_deinit) struct watch_file f = {};
	CLEANUP(buffer_deinit) struct buffer problem = {};
	int rc = watch_file_parse(&f, "f", bytes_of_text(text), &problem);

	assert_string_equal(buffer_text(&problem), "");
	assert_int_equal(rc, 0);
	assert_non_null(f.values[setting]);
	assert_string_equal(f.values[setting], value);
}

static void assert_refused(struct bytes text, const char *beginning)
{
	CLEANUP(watch_file_deinit) struct watch_file f = {};
	CLEANUP(buffer_deinit) struct buffer problem = {};

	assert_int_equal(watch_file_parse(&f, "f", text, &problem),
			 STATUS_INVALID);
	if (!bytes_starts_with(buffer_bytes(&problem),
			       bytes_of_text(beginning))) {
		fail_msg("wanted \"%s\", got \"%s\"", beginning,
			 buffer_text(&problem));
	}
}

TEST(a_path_has_many_spellings)
{
	static const char *const texts[] = {
		"WATCH=/a b",
		"\xef\xbb\xbfWATCH=/a b\r\n",
		"# one\n\n; two\n\twatch = /a b \n",
		"export WATCH='/a b'",
		"WATCH: \"/a b\" # quoted",
		"WATCH=/a b # the certificates",
		"WATCH=/a\\ b\t; the certificates",
		"WATCH=/old\nWATCH=/a b",
	};

	for (size_t i = 0; i < COUNT_OF(texts); i++) {
		assert_gives(texts[i], WATCH_FILE_PATH, "/a b");
	}
	assert_gives("WATCH=/a#b;c", WATCH_FILE_PATH, "/a#b;c");
	assert_gives("one-at-a-time = On", WATCH_FILE_TURNS, "On");
}

TEST(a_command_keeps_what_the_shell_must_see)
{
	assert_gives("COMMAND=a ; b 'x #y' $Z # c", WATCH_FILE_COMMAND,
		     "a ; b 'x #y' $Z # c");
	assert_gives("COMMAND=\"a \\\"b\\\" \\n\"", WATCH_FILE_COMMAND,
		     "a \"b\" \\n");
	assert_gives("COMMAND='a \\\"'", WATCH_FILE_COMMAND, "a \\\"");
}

TEST(a_value_may_have_several_lines)
{
	assert_gives("COMMAND=a &&\\\n\tb", WATCH_FILE_COMMAND, "a && b");
	assert_gives("COMMAND='a\r\nb'", WATCH_FILE_COMMAND, "a\nb");
	assert_gives("WATCH=/a\\\n/b", WATCH_FILE_PATH, "/a/b");
	assert_gives("WATCH=/a\\", WATCH_FILE_PATH, "/a");
}

TEST(a_mistake_is_refused_with_its_line)
{
	static const char *const cases[][2] = {
		{"\nWACH=/a", "f:2: expected WATCH="},
		{"WATCH /a", "f:1: expected WATCH="},
		{"WATCH=", "f:1: the value is missing"},
		{"COMMAND= # none", "f:1: the value is missing"},
		{"\nCOMMAND='a\nWATCH=/b\n", "f:2: the closing quote"},
		{"COMMAND='a' b", "f:1: text follows"},
		{"ONE_AT_A_TIME=maybe", "f:1: expected yes or no"},
	};

	for (size_t i = 0; i < COUNT_OF(cases); i++) {
		assert_refused(bytes_of_text(cases[i][0]), cases[i][1]);
	}
	assert_refused(bytes_of("\xff\xfeW\0A\0", 6), "f:1: not plain text");
}

TEST(the_file_overrides_the_environment_and_may_be_missing)
{
	CLEANUP(watch_file_deinit) struct watch_file f = {};
	CLEANUP(buffer_deinit) struct buffer problem = {};

	assert_int_equal(setenv("WATCH", "/default", 1), 0);
	assert_int_equal(setenv("COMMAND", "true", 1), 0);
	assert_int_equal(watch_file_read(&f, "/proc/self/missing", &problem),
			 0);
	assert_string_equal(f.values[WATCH_FILE_PATH], "/default");

	assert_int_equal(watch_file_parse(&f, "f", bytes_of_text("WATCH=/a"),
					  &problem),
			 0);
	assert_string_equal(f.values[WATCH_FILE_PATH], "/a");
	assert_string_equal(f.values[WATCH_FILE_COMMAND], "true");
}
