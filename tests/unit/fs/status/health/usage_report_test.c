/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: health names the limited directories that are nearly full, and who has most
 * of a full tree. A large tree is counted in bounded steps. */
#include <stddef.h>

#include "fs/status/health/tree_report.h"
#include "fs/status/health/usage_report.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

static uint64_t given_limited(struct tree_fixture *k, const char *name,
			      uint64_t bytes)
{
	struct fs_op op = {FS_OP_QUOTA, .limits.bytes = bytes};

	k->level = FS_LEVEL_QUOTAS;
	op.ino = GIVEN_DIR(k, FS_ROOT, name);
	assert_int_equal(fixture_apply(k, &op), 0);
	return op.ino;
}

static void given_bytes(struct tree_fixture *k, uint64_t dir, size_t size,
			uint32_t uid)
{
	struct fs_op op = {FS_OP_SETATTR, .valid = FS_SET_UID, .uid = uid};

	op.ino = GIVEN_FILE(k, dir, "f");
	assert_int_equal(fixture_fill(k, op.ino, 0, size, 'x', 0), 0);
	assert_int_equal(fixture_apply(k, &op), 0);
}

static void assert_health(struct tree_fixture *k, const char *problem,
			  const char *note)
{
	struct fs_census census = {};
	struct fs_resources all;
	struct health h = {};

	assert_int_equal(fs_resources(fixture_reader(k), &all), 0);
	tree_report_health(&all, &h);
	usage_report_health(fixture_reader(k), &census, &h);
	assert_string_equal(h.count > 0 ? h.problems[0].what : "", problem);
	assert_string_equal(h.note_count > 0 ? h.notes[0].what : "", note);
	health_deinit(&h);
	fs_census_reset(&census);
}

TREE_TEST(a_directory_is_noted_above_90_percent)
{
	struct tree_fixture *k = *state;

	given_bytes(k, given_limited(k, "roomy", 10000), 9000, 0);
	assert_health(k, "", "");
	given_bytes(k, given_limited(k, "a;b|\n\xc3\xa9", 10000), 9001, 0);
	assert_health(k, "",
		      "the directory /a\\073b\\174\\012\\303\\251 uses 9001 of "
		      "10000 bytes");
}

TREE_TEST(the_note_is_bounded)
{
	struct tree_fixture *k = *state;

	for (char name[] = "a"; name[0] <= 'g'; name[0]++) {
		given_bytes(k, given_limited(k, name, 4096), 4096, 0);
	}
	assert_health(k, "",
		      "the directory /a uses 4096 of 4096 bytes, /b uses 4096 "
		      "of 4096 bytes, "
		      "/c uses 4096 of 4096 bytes, /d uses 4096 of 4096 bytes, "
		      "/e uses 4096 of 4096 bytes, and 2 more limits are "
		      "nearly reached");
}

TREE_TEST(a_full_tree_names_who_has_most)
{
	struct tree_fixture *k = *state;

	fixture_limits(k, 1 << 20, 10000, 100);
	given_bytes(k, given_limited(k, "small", 0), 500, 5);
	given_bytes(k, FS_ROOT, 9000, 1234);
	assert_health(k,
		      "the tree uses 9500 of 10000 bytes, and cannot grow "
		      "beyond them; "
		      "uid 1234 owns most: 9000",
		      "");
	assert_int_equal(fixture_unlink(k, FS_ROOT, "f"), 0);
	given_bytes(k, given_limited(k, "large", 0), 9000, 5);
	assert_health(k,
		      "the tree uses 9500 of 10000 bytes, and cannot grow "
		      "beyond them; "
		      "uid 5 owns most: 9500; the directory /large has 9000",
		      "");
}

static void assert_step(struct tree_fixture *k, struct fs_census *c,
			bool is_complete, uint32_t uid, uint64_t bytes)
{
	assert_int_equal(fs_census_step(c, fixture_reader(k), 3), 0);
	assert_int_equal(c->is_complete, is_complete);
	assert_int_equal(c->bytes.top_uid, uid);
	assert_int_equal(c->bytes.top_used, bytes);
}

TREE_TEST(a_count_stands_until_the_next_is_complete)
{
	struct tree_fixture *k = *state;
	struct fs_census c = {};

	given_bytes(k, GIVEN_DIR(k, FS_ROOT, "d"), 10, 1);
	given_bytes(k, FS_ROOT, 20, 2);
	assert_step(k, &c, false, 1, 10);
	assert_step(k, &c, true, 2, 20);
	assert_int_equal(fixture_unlink(k, FS_ROOT, "f"), 0);
	assert_step(k, &c, true, 2, 20);
	assert_step(k, &c, true, 1, 10);
	fs_census_reset(&c);
}
