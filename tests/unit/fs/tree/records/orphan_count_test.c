/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: from level 5 on, a deleted file counts against the limits for as long
 * as a node reports it as in use, and not otherwise. */
#include <errno.h>
#include <stddef.h>

#include "fs/tree/resources.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_gc.h"

enum { MIB = 1 << 20 };

/* The file has filled the tree, and is too young to be purged. */
static struct tree_gc given_deleted(struct tree_fixture *k, uint32_t level)
{
	struct tree_gc gc = {.held_ino = GIVEN_FILE(k, FS_ROOT, "f"),
			     .now_ns = k->time_ns};

	k->level = level;
	fixture_limits(k, 2ULL * MIB, MIB, 16);
	assert_int_equal(fixture_fill(k, gc.held_ino, 0, MIB, 'a', 0), 0);
	assert_int_equal(fixture_unlink(k, FS_ROOT, "f"), 0);
	return gc;
}

static int set_attribute(struct tree_fixture *k, uint64_t ino)
{
	return fixture_apply(k, &(struct fs_op){.kind = FS_OP_SETXATTR,
						.ino = ino,
						.name = bytes_of_text("user.a"),
						.data = bytes_of_text("v")});
}

TREE_TEST(a_deleted_file_counts_while_it_is_in_use)
{
	struct tree_fixture *k = *state;
	struct tree_gc gc = given_deleted(k, FS_LEVEL_CONDITIONS);
	struct fs_resources all;

	assert_int_equal(fixture_usage(k).bytes_used, 0);
	tree_gc_run(k, &gc);
	assert_int_equal(fixture_usage(k).bytes_used, MIB);
	assert_int_equal(fixture_usage(k).inodes_used, 2);
	assert_int_equal(fixture_set(k, FS_ROOT, "g", "x"), ENOSPC);
	assert_int_equal(fs_resources(fixture_reader(k), &all), 0);
	assert_int_equal(all.deleted_bytes.top_uid, 7);
	assert_int_equal(all.deleted_bytes.top_used, MIB);
	assert_int_equal(all.deleted_inodes.used, 1);
	assert_int_equal(tree_gc_run(k, &gc), 0);
	assert_sound(k);

	gc.held_ino = 0;
	tree_gc_run(k, &gc);
	assert_int_equal(fixture_keys(k, 'o'), 1);
	assert_int_equal(fixture_set(k, FS_ROOT, "g", "x"), 0);
}

TREE_TEST(changes_of_a_counted_file_count)
{
	struct tree_fixture *k = *state;
	struct tree_gc gc = given_deleted(k, FS_LEVEL_CONDITIONS);
	uint64_t ino = gc.held_ino;

	tree_gc_run(k, &gc);
	assert_int_equal(fixture_write(k, ino, 0, "x", FS_APPEND), ENOSPC);
	assert_int_equal(set_attribute(k, ino), ENOSPC);
	assert_int_equal(fixture_write(k, ino, 0, "in place", 0), 0);
	assert_int_equal(fixture_truncate(k, ino, 100), 0);
	assert_int_equal(fixture_usage(k).bytes_used, 100);
	assert_int_equal(fixture_write(k, ino, 0, "x", FS_APPEND), 0);
	assert_int_equal(set_attribute(k, ino), 0);
	assert_int_equal(fixture_usage(k).bytes_used, 112);
	assert_sound(k);

	assert_int_equal(fixture_purge(k, ino), 0);
	assert_int_equal(fixture_usage(k).bytes_used, 0);
	assert_int_equal(fixture_usage(k).inodes_used, 1);
}

TREE_TEST(only_orphans_are_counted_and_only_once)
{
	struct tree_fixture *k = *state;
	uint64_t ino = given_deleted(k, FS_LEVEL_CONDITIONS).held_ino;
	struct fs_op op = {.kind = FS_OP_COUNT_ORPHANS,
			   .inos = {ino, FS_ROOT, 999, ino},
			   .ino_count = 4};

	assert_int_equal(fixture_apply(k, &op), 0);
	assert_int_equal(fixture_usage(k).inodes_used, 2);
	op.flags = FS_UNUSED;
	assert_int_equal(fixture_apply(k, &op), 0);
	assert_int_equal(fixture_usage(k).inodes_used, 1);
}

TREE_TEST(a_deleted_file_is_free_at_level_4)
{
	struct tree_fixture *k = *state;

	(void)given_deleted(k, FS_LEVEL_HISTORY);
	assert_int_equal(fixture_usage(k).bytes_used, 0);
}

TREE_TEST(more_files_than_one_entry_names_stop_counting_at_once)
{
	struct tree_fixture *k = *state;
	struct tree_gc gc = {.now_ns = k->time_ns};

	k->level = FS_LEVEL_CONDITIONS;
	for (int i = 0; i < FS_PURGE_MAX + 1; i++) {
		struct fs_op count = {FS_OP_COUNT_ORPHANS,
				      .inos = {GIVEN_FILE(k, FS_ROOT, "f")},
				      .ino_count = 1};

		assert_int_equal(fixture_unlink(k, FS_ROOT, "f"), 0);
		assert_int_equal(fixture_apply(k, &count), 0);
		k->time_ns = gc.now_ns;
	}
	assert_int_equal(fixture_usage(k).inodes_used, 1 + FS_PURGE_MAX + 1);

	tree_gc_run(k, &gc);

	assert_int_equal(fixture_keys(k, 'o'), FS_PURGE_MAX + 1);
	assert_int_equal(fixture_usage(k).inodes_used, 1);
}
