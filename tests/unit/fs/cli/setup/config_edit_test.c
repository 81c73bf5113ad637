/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: init and join change only their own lines of a configuration, however an
 * editor has saved it, and write no value that would be read differently. */
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "fs/cli/setup/config_edit.h"
#include "tests/lib/unit.h"

static struct buffer text;

static struct buffer *given(const char *content)
{
	buffer_deinit(&text);
	buffer_printf(&text, "%s", content);
	return &text;
}

TEST(other_lines_are_kept)
{
	given("\xef\xbb\xbf# id = a\r\nID = b\r\rhard = on\n id=b # "
	      "again\nreads=local");
	assert_true(config_edit_set(&text, "id", "c"));
	assert_true(config_edit_set(&text, "hard", "on"));
	assert_true(config_edit_set(&text, "join", nullptr));
	assert_string_equal(
		buffer_text(&text),
		"\xef\xbb\xbf# id = a\r\n\rhard = on\nreads=local\nid = c\n");
}

TEST(value_is_read_back_or_refused)
{
	assert_true(config_edit_set(given(""), "data", "/a #b"));
	assert_string_equal(buffer_text(&text), "data = \"/a #b\"\n");
	assert_false(config_edit_set(given(""), "data", "/a ;b"));
	assert_false(config_edit_set(given(""), "data", "/a\nhard = yes"));
	assert_false(config_edit_set(given(""), "data", "'/a'"));
	assert_false(config_edit_set(given(""), "#data", "/a"));
}

static int first_edit(const char *content)
{
	struct config_file file;
	int line;

	config_edit_parse(given(content), &file);
	line = config_edit_first_edit(&file);
	config_file_deinit(&file);
	return line;
}

TEST(only_a_changed_setting_is_an_edit)
{
	assert_int_equal(first_edit(""), 0);
	assert_int_equal(first_edit("# mine\r\nmountpoint=/mnt/raftfs \r\n"),
			 0);
	assert_int_equal(first_edit("\nmountpoint = /srv\n"), 2);
	assert_int_equal(first_edit("mountpoint = /mnt/raftfs\nhard = no"), 2);
}

TEST(origin_is_replaced)
{
	char *origin;

	assert_null(config_edit_get_origin(given("hard = yes")));
	config_edit_set_origin(&text, "init a:1");
	config_edit_set_origin(&text, "init b:2 \r");
	assert_null(strstr(buffer_text(&text), "a:1"));
	origin = config_edit_get_origin(&text);
	assert_string_equal(origin, "init b:2");
	assert_memory_equal(buffer_text(&text), "hard = yes\n", 11);
	mem_free(origin);
}

int main(void)
{
	int failed = unit_run(nullptr, nullptr);

	buffer_deinit(&text);
	return failed;
}
