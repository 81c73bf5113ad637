/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a file that has a name in the tree has a path to display, once the
 * backfill has reached it. */
#include <errno.h>
#include <stddef.h>
#include <string.h>

#include "fs/tree/records/backlink.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

static struct tree_fixture k;

static int setup(void **)
{
	fixture_open(&k);
	k.level = FS_LEVEL_HISTORY;
	return 0;
}

static int teardown(void **)
{
	assert_sound(&k);
	fixture_close(&k);
	return 0;
}

static void backfill(void)
{
	assert_int_equal(
		fixture_apply(&k, &(struct fs_op){.kind = FS_OP_BACKFILL}), 0);
}

static void assert_path(uint64_t ino, int rc, const char *expected)
{
	struct buffer path = {};

	assert_int_equal(fs_display_path(fixture_reader(&k), ino, &path), rc);
	assert_string_equal(buffer_text(&path), expected);
	buffer_deinit(&path);
}

#define FIXTURE_TEST(name) TEST_WITH(name, setup, teardown)

FIXTURE_TEST(moved_linked_and_deleted_files_are_told_apart)
{
	uint64_t old = GIVEN_DIR(&k, FS_ROOT, "old");
	uint64_t new = GIVEN_DIR(&k, FS_ROOT, "new");
	uint64_t moved = GIVEN_FILE(&k, old, "a\n\xff");
	uint64_t linked = GIVEN_FILE(&k, FS_ROOT, "first");
	uint64_t deleted = GIVEN_FILE(&k, old, "deleted");

	backfill();
	assert_int_equal(fixture_rename(&k, FS_ROOT, "old", new, "old", 0), 0);
	assert_int_equal(fixture_link(&k, linked, old, "second"), 0);
	assert_int_equal(fixture_unlink(&k, old, "deleted"), 0);

	assert_path(moved, 0, "/new/old/a\n\xff");
	assert_path(linked, 0, "/first");
	assert_path(deleted, -ENOENT, "");
	assert_path(FS_ROOT, 0, "/");
}

FIXTURE_TEST(a_name_in_a_staging_directory_is_skipped)
{
	uint64_t file;

	backfill();
	assert_int_equal(
		fixture_apply(&k, &(struct fs_op){.kind = FS_OP_STAGE}), 0);
	file = GIVEN_FILE(&k, k.result.attr.ino, "staged");
	assert_path(file, -ENOENT, "");

	assert_int_equal(fixture_link(&k, file, FS_ROOT, "visible"), 0);
	assert_path(file, 0, "/visible");
}

FIXTURE_TEST(a_name_from_a_lower_level_waits_for_the_backfill)
{
	uint64_t file;

	k.level = 1;
	file = GIVEN_FILE(&k, FS_ROOT, "early");
	k.level = FS_LEVEL_HISTORY;
	assert_path(file, -EAGAIN, "");

	backfill();
	assert_path(file, 0, "/early");
}

FIXTURE_TEST(a_path_that_is_too_long_loses_its_first_names)
{
	struct buffer expected = {};
	char name[256] = "";
	uint64_t ino = FS_ROOT;

	buffer_printf(&expected, "...");
	for (int i = 0; i < 16; i++) {
		memset(name, 'a' + i, 255);
		ino = GIVEN_DIR(&k, ino, name);
		if (i > 0) {
			buffer_printf(&expected, "/%s", name);
		}
	}
	assert_path(ino, 0, buffer_text(&expected));
	buffer_deinit(&expected);
}
