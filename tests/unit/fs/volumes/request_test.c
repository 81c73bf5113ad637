/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: what Docker sends is understood, and a name or an ID that is accepted stays
 * a single file name. */
#include <stddef.h>
#include <stdint.h>

#include <stdio.h>
#include <string.h>

#include "fs/volumes/request.h"
#include "tests/lib/unit.h"

static struct volume_request accepted(enum volume_call call, const char *body)
{
	struct volume_request request;
	struct buffer problem = {};

	if (!volume_request_parse(call, bytes_of_text(body), &request,
				  &problem)) {
		fail_msg("%s is refused: %s", body, buffer_text(&problem));
	}
	return request;
}

/* The body is `pattern` with each of the values in the place of its '?'. */
static void refused(enum volume_call call, const char *pattern,
		    const char *const *values, const char *cause)
{
	const char *mark = strchr(pattern, '?');

	for (; *values != nullptr; values++) {
		struct buffer body = {}, problem = {};
		struct volume_request request;

		buffer_printf(&body, "%.*s%s%s", (int)(mark - pattern), pattern,
			      *values, mark + 1);
		if (volume_request_parse(call, buffer_bytes(&body), &request,
					 &problem) ||
		    strstr(buffer_text(&problem), cause) == nullptr) {
			fail_msg("%s gives '%s', not '%s'", buffer_text(&body),
				 buffer_text(&problem), cause);
		}
		buffer_deinit(&body);
		buffer_deinit(&problem);
	}
}

#define VALUES(...) ((const char *const[]){__VA_ARGS__, nullptr})

TEST(paths_name_the_calls)
{
	enum volume_call call;

	assert_true(volume_call_find("/VolumeDriver.Unmount", &call));
	assert_int_equal(call, VOLUME_UNMOUNT);
	assert_false(volume_call_find("/VolumeDriver.Unmount/", &call));
	assert_false(volume_call_find("", &call));
}

TEST(the_requests_of_docker_are_understood)
{
	struct volume_request r;

	accepted(VOLUME_ACTIVATE, "");
	accepted(VOLUME_LIST, "{}\n");
	accepted(VOLUME_LIST, "null\n");
	r = accepted(VOLUME_MOUNT,
		     "{\"Name\":\"a_b.C-1\",\"ID\":\"f0\",\"New\":1}");
	assert_string_equal(r.name, "a_b.C-1");
	assert_string_equal(r.id, "f0");
	assert_string_equal(accepted(VOLUME_UNMOUNT, "{\"Name\":\"a\"}").id,
			    "");
	r = accepted(VOLUME_CREATE, "{\"Name\":\"a\",\"Opts\":null}");
	assert_true(r.options.uid < 0 && r.options.gid < 0 &&
		    r.options.mode < 0 && r.options.size < 0);
	r = accepted(VOLUME_CREATE,
		     "{\"Name\":\"a\",\"Opts\":{\"uid\":\"4294967294\","
		     "\"gid\":\"010\",\"mode\":\"2770\"}}");
	assert_int_equal(r.options.uid, 4294967294);
	assert_int_equal(r.options.gid, 10);
	assert_int_equal(r.options.mode, 02770);
}

TEST(malformed_bodies_are_refused)
{
	refused(VOLUME_GET, "?",
		VALUES("{", "{} {}", "{\"Name\":\"a\\u0000b\"}",
		       "{\"Name\":\"\xff\"}",
		       "{\"Name\":\"a\",\"Name\":\"b\"}"),
		"not JSON");
	refused(VOLUME_LIST, "?", VALUES("[]", "1"), "not a JSON object");
	refused(VOLUME_GET, "?", VALUES("", "{}", "{\"Name\":1}"), "name");
	refused(VOLUME_CREATE, "{\"Name\":\"a\",\"Opts\":?}",
		VALUES("[]", "{\"uid\":1}"), "is not a");
}

TEST(names_and_ids_stay_single_names)
{
	char name[VOLUME_NAME_BYTES + 2] = "";

	refused(VOLUME_REMOVE, "{\"Name\":\"?\"}",
		VALUES("", ".", "..", ".plugin", "a/b", "/a", "a/", "a@b", "-a",
		       "a b", "a\\n", "\\u00e4"),
		"name");
	memset(name, 'a', VOLUME_NAME_BYTES);
	assert_true(volume_name_is_valid(name));
	name[VOLUME_NAME_BYTES] = 'a';
	assert_false(volume_name_is_valid(name));
	name[VOLUME_ID_BYTES + 1] = '\0';
	refused(VOLUME_MOUNT, "{\"Name\":\"a\",\"ID\":\"?\"}",
		VALUES("../a", "a@b", name), "ID");
}

TEST(wrong_options_are_refused)
{
	refused(VOLUME_CREATE, "{\"Name\":\"a\",\"Opts\":{\"uid\":\"?\"}}",
		VALUES("", "-1", "+1", " 1", "1:1", "www-data", "4294967295",
		       "99999999999999999999"),
		"not a valid number");
	refused(VOLUME_CREATE, "{\"Name\":\"a\",\"Opts\":{\"mode\":\"?\"}}",
		VALUES("", "0780", "17777", "u=rwx"), "octal");
	refused(VOLUME_CREATE, "{\"Name\":\"a\",\"Opts\":{\"?\":\"1\"}}",
		VALUES("inodes", "UID", ""), "use uid, gid, mode or size");
	refused(VOLUME_CREATE, "{\"Name\":\"a\",\"Opts\":{\"size\":\"?\"}}",
		VALUES("", "0", "4095", "-1G", "1.1P", "10%", "1e9", "nan",
		       "0x1000", "G", "1GG", "none", "99999999999999999999999"),
		"not a size from 4 KiB to 1 PiB");
}

static int64_t size_of(const char *text)
{
	char body[64];

	snprintf(body, sizeof body,
		 "{\"Name\":\"a\",\"Opts\":{\"size\":\"%s\"}}", text);
	return accepted(VOLUME_CREATE, body).options.size;
}

TEST(sizes_have_the_units_of_raftfsctl)
{
	assert_int_equal(size_of("4096"), 4096);
	assert_int_equal(size_of("2m"), 2097152);
	assert_int_equal(size_of("1.5GiB"), 1610612736);
	assert_int_equal(size_of("10MB"), 10000000);
	assert_int_equal(size_of("1P"), 1125899906842624);
}

TEST(a_mode_that_yaml_has_made_decimal_is_refused)
{
	/* 0700, 0711, 0750, 0755, 0770, 0777, 01777 and 02775 */
	refused(VOLUME_CREATE, "{\"Name\":\"a\",\"Opts\":{\"mode\":\"?\"}}",
		VALUES("448", "457", "488", "493", "504", "511", "1023",
		       "1533"),
		"quote");
}
