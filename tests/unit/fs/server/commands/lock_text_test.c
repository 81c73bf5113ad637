/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a lock is one line or one valid JSON object, whatever its file and
 * its process are called. */
#include <stddef.h>
#include <string.h>

#include "fs/server/commands/lock_text.h"
#include "tests/lib/unit.h"

static const struct lock_row row = {
	.ino = 7,
	.lock = {.type = FS_SHARED,
		 .first = 5,
		 .last = FS_LOCK_END,
		 .since_ns = 61000000000,
		 .pid = 42,
		 .process = "a b\xc3",
		 .node = "n1"},
	.is_waiting = true,
};

TEST(a_line_escapes_odd_names)
{
	struct buffer out = {};

	lock_text_line(&row, "/x y\n\033", &out);
	assert_string_equal(
		buffer_text(&out),
		"waits n1       a\\040b\\303           42 fcntl  shared    "
		"5-end        1970-01-01T00:01:01Z /x y\\n\\033\n");
	buffer_deinit(&out);
}

TEST(json_escapes_only_what_is_not_utf8)
{
	struct buffer out = {};

	lock_text_json(&row, "/x y\n", &(struct json_writer){.out = &out});
	assert_string_equal(
		buffer_text(&out),
		"{\"state\": \"waits\", \"node\": \"n1\", \"process\": "
		"\"a\\\\040b\\\\303\", \"pid\": 42, \"uid\": null, \"kind\": "
		"\"fcntl\", "
		"\"mode\": \"shared\", \"first\": 5, \"last\": null, "
		"\"since\": \"1970-01-01T00:01:01Z\", \"inode\": 7, \"path\": "
		"\"/x y\\n\", \"path_hex\": null, \"command\": null, "
		"\"fence\": null, \"delay_ms\": null}\n");
	buffer_deinit(&out);
}

TEST(a_file_without_a_known_path_need_not_be_deleted)
{
	struct lock_row deleted = row;
	struct buffer out = {};

	lock_text_line(&row, nullptr, &out);
	assert_non_null(strstr(buffer_text(&out), "Z (inode 7)\n"));
	deleted.is_deleted = true;
	lock_text_line(&deleted, nullptr, &out);
	assert_non_null(strstr(buffer_text(&out), "Z (deleted, inode 7)\n"));
	buffer_deinit(&out);
}

TEST(a_run_shows_its_command_and_its_delay)
{
	struct fs_run run = {.fence = 9, .delay_ms = 8000, .command = "a b\n"};
	struct lock_row armed = {.lock = {.flags = FS_LOCK_RUN, .session = 1},
				 .run = &run};
	struct buffer out = {};

	lock_text_line(&armed, "/f", &out);
	assert_memory_equal(out.data, "holds ", 6);
	assert_non_null(strstr(buffer_text(&out), "Z /f -- a b\\n\n"));
	armed.lock.session = 0;
	lock_text_line(&armed, "/f", &out);
	assert_non_null(strstr(buffer_text(&out), "\nlost  "));
	assert_non_null(
		strstr(buffer_text(&out), "Z /f (delay 9.6 s) -- a b\\n\n"));
	lock_text_json(&armed, "/f", &(struct json_writer){.out = &out});
	assert_non_null(strstr(buffer_text(&out), "{\"state\": \"lost\""));
	assert_non_null(strstr(buffer_text(&out),
			       "\"command\": \"a b\\n\", \"fence\": 9, "
			       "\"delay_ms\": 9601}"));
	buffer_deinit(&out);
}
