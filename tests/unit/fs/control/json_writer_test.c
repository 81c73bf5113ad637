/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the writer produces the released layouts, keeps every number exact,
 * and writes valid JSON in ASCII whatever a name contains. */
#include <stddef.h>
#include <stdint.h>

#include "base/text/escape.h"
#include "fs/control/json_writer.h"
#include "tests/lib/unit.h"

/* Compare what was written since the last call. */
static void assert_written(struct json_writer *w, const char *expected)
{
	assert_string_equal(buffer_text(w->out), expected);
	buffer_deinit(w->out);
}

TEST(values_keep_their_order_and_range)
{
	struct buffer out = {};
	struct json_writer w = {.out = &out};

	json_begin_object(&w, nullptr, JSON_ONE_LINE);
	json_put_uint(&w, "z", UINT64_MAX);
	json_put_int(&w, "y", INT64_MIN);
	json_put_bool(&w, "x", true);
	json_put_null(&w, "w");
	json_end(&w);
	assert_written(&w, "{\"z\": 18446744073709551615, "
			   "\"y\": -9223372036854775808, \"x\": true, "
			   "\"w\": null}\n");
}

TEST(indented_containers_nest)
{
	struct buffer out = {};
	struct json_writer w = {.out = &out};

	json_begin_object(&w, nullptr, JSON_INDENTED);
	json_begin_array(&w, "a", JSON_INDENTED);
	json_end(&w);
	json_begin_array(&w, "b", JSON_INDENTED);
	json_put_uint(&w, nullptr, 1);
	json_put_uint(&w, nullptr, 2);
	json_end(&w);
	json_end(&w);
	assert_written(&w,
		       "{\n  \"a\": [],\n  \"b\": [\n    1,\n    2\n  ]\n}\n");
}

TEST(a_list_is_written_in_chunks)
{
	struct buffer out = {};
	struct json_writer w = {.out = &out};

	json_begin_object(&w, nullptr, JSON_ONE_LINE);
	json_begin_array(&w, "rows", JSON_INDENTED);
	json_put_uint(&w, nullptr, 1);
	assert_written(&w, "{\"rows\": [\n  1");
	json_begin_object(&w, nullptr, JSON_ONE_LINE);
	json_put_uint(&w, "a", 2);
	json_break_line(&w, 3);
	json_put_uint(&w, "b", 3);
	json_end(&w);
	assert_written(&w, ",\n  {\"a\": 2,\n   \"b\": 3}");
	json_end(&w);
	json_end(&w);
	assert_written(&w, "\n]}\n");
}

static void assert_name(struct bytes name, const char *expected)
{
	struct buffer out = {};
	struct json_writer w = {.out = &out};

	json_begin_array(&w, nullptr, JSON_ONE_LINE);
	json_put_text(&w, nullptr, (const char *)name.data);
	json_put_name(&w, nullptr, name, ESCAPE_SPACES);
	json_put_name_hex(&w, nullptr, name);
	json_end(&w);
	assert_written(&w, expected);
}

TEST(only_a_name_that_is_not_utf8_is_escaped)
{
	assert_name((struct bytes){}, "[null, null, null]\n");
	assert_name(bytes_of_text(""), "[\"\", \"\", null]\n");
	assert_name(bytes_of_text("\" \n\303\274"),
		    "[\"\\\" \\n\\u00FC\", \"\\\" \\n\\u00FC\", null]\n");
	assert_name(bytes_of_text(" \303\274\377"),
		    "[null, \"\\\\040\\\\303\\\\274\\\\377\", \"20c3bcff\"]\n");
	assert_name(bytes_of_text("\\377"),
		    "[\"\\\\377\", \"\\\\377\", null]\n");
}
