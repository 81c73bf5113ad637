/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: rename is atomic, keeps the counts correct, and checks for errors in
 * the order of rename(2). An inode that loses its last name to rename or a
 * related operation becomes an orphan. */
#include <errno.h>
#include <stddef.h>
#include <sys/stat.h>

#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

struct row {
	const char *from;
	const char *to;
	uint32_t flags;
	int error;
};

/* In /a: file, file2, link (symbolic), dir (empty), full (holds x), other
 * (another name of file). All rows are refused. */
static const struct row refused_rows[] = {
	{"missing", "file", 0, ENOENT},
	{"missing", "new", 0, ENOENT},
	{"dir", "file", 0, ENOTDIR},
	{"dir", "link", 0, ENOTDIR},
	{"file", "dir", 0, EISDIR},
	{"file", "full", 0, EISDIR},
	{"link", "dir", 0, EISDIR},
	{"dir", "full", 0, ENOTEMPTY},
	{"file", "file2", FS_NOREPLACE, EEXIST},
	{"file", "file", FS_NOREPLACE, EEXIST},
	{"dir", "full", FS_NOREPLACE, EEXIST},
	{"missing", "file", FS_NOREPLACE, ENOENT},
	{"file", "new", FS_EXCHANGE, ENOENT},
	{"missing", "new", FS_EXCHANGE, ENOENT},
	{"file", "file2", FS_NOREPLACE | FS_EXCHANGE, EINVAL},
	{".", "new", 0, EBUSY},
	{"file", "..", 0, EBUSY},
	{"file", "..", FS_NOREPLACE, EEXIST},
};

/* These succeed. */
static const struct row allowed_rows[] = {
	{"file", "new", 0, 0},
	{"file", "file2", 0, 0},
	{"link", "file", 0, 0},
	{"file", "link", 0, 0},
	{"full", "dir", 0, 0},
	{"full", "new", FS_NOREPLACE, 0},
	{"file", "full", FS_EXCHANGE, 0},
	{"full", "dir", FS_EXCHANGE, 0},
	{"link", "dir", FS_EXCHANGE, 0},
	{"file", "other", 0, 0},
	{"file", "file", 0, 0},
	{"dir", "dir", 0, 0},
	{"file", "other", FS_EXCHANGE, 0},
};

static uint64_t GIVEN_ROW(struct tree_fixture *k, uint64_t dir)
{
	uint64_t file = GIVEN_FILE(k, dir, "file");
	uint64_t full;

	GIVEN_FILE(k, dir, "file2");
	assert_int_equal(fixture_symlink(k, dir, "link", "target"), 0);
	GIVEN_DIR(k, dir, "dir");
	full = GIVEN_DIR(k, dir, "full");
	GIVEN_FILE(k, full, "x");
	assert_int_equal(fixture_link(k, file, dir, "other"), 0);
	return file;
}

TREE_TEST(refusals_are_those_of_rename_2)
{
	struct tree_fixture *k = *state;
	uint64_t a;
	uint64_t b;

	a = GIVEN_DIR(k, FS_ROOT, "a");
	b = GIVEN_DIR(k, FS_ROOT, "b");
	GIVEN_ROW(k, a);
	GIVEN_ROW(k, b);

	for (size_t i = 0; i < COUNT_OF(refused_rows); i++) {
		const struct row *r = &refused_rows[i];

		assert_int_equal(fixture_rename(k, a, r->from, a, r->to,
						r->flags),
				 r->error);
		assert_int_equal(fixture_rename(k, a, r->from, b, r->to,
						r->flags),
				 r->error);
	}
}

TEST(what_is_allowed_leaves_a_sound_tree)
{
	for (size_t i = 0; i < 2 * COUNT_OF(allowed_rows); i++) {
		const struct row *r = &allowed_rows[i / 2];
		struct tree_fixture k;
		uint64_t a;
		uint64_t b;
		int64_t moved;

		fixture_open(&k);
		a = GIVEN_DIR(&k, FS_ROOT, "a");
		GIVEN_ROW(&k, a);
		b = i % 2 == 0 ? a : GIVEN_DIR(&k, FS_ROOT, "b");
		if (b != a) {
			GIVEN_ROW(&k, b);
		}
		moved = fixture_lookup(&k, a, r->from);

		assert_int_equal(
			fixture_rename(&k, a, r->from, b, r->to, r->flags), 0);
		assert_int_equal(fixture_lookup(&k, b, r->to), moved);
		assert_int_equal(k.result.attr.ino, moved);
		assert_sound(&k);
		fixture_close(&k);
	}
}

TREE_TEST(one_inode_by_two_names_is_left_alone)
{
	struct tree_fixture *k = *state;
	uint64_t ino;

	ino = GIVEN_FILE(k, FS_ROOT, "f");
	assert_int_equal(fixture_link(k, ino, FS_ROOT, "g"), 0);

	assert_int_equal(fixture_rename(k, FS_ROOT, "f", FS_ROOT, "g", 0), 0);

	assert_int_equal(k->puts, 0);
	assert_int_equal(fixture_lookup(k, FS_ROOT, "f"), ino);
	assert_int_equal(fixture_attr(k, ino).nlink, 2);
}

TREE_TEST(a_directory_never_goes_below_itself)
{
	struct tree_fixture *k = *state;
	uint64_t a;
	uint64_t b;
	uint64_t c;

	a = GIVEN_DIR(k, FS_ROOT, "a");
	b = GIVEN_DIR(k, a, "b");
	c = GIVEN_DIR(k, b, "c");
	GIVEN_FILE(k, c, "f");

	assert_int_equal(fixture_rename(k, FS_ROOT, "a", a, "x", 0), EINVAL);
	assert_int_equal(fixture_rename(k, FS_ROOT, "a", c, "x", 0), EINVAL);
	assert_int_equal(fixture_rename(k, FS_ROOT, "a", c, "f", 0), EINVAL);
	assert_int_equal(fixture_rename(k, FS_ROOT, "a", c, "f", FS_EXCHANGE),
			 EINVAL);
	assert_int_equal(fixture_rename(k, c, "f", FS_ROOT, "a", FS_EXCHANGE),
			 EINVAL);
	assert_int_equal(fixture_rename(k, b, "c", FS_ROOT, "a", 0), ENOTEMPTY);
	assert_int_equal(fixture_rename(k, a, "b", FS_ROOT, "b", 0), 0);
}

/* A chain of directories deeper than any path. */
TREE_TEST(the_loop_check_is_bounded)
{
	struct tree_fixture *k = *state;
	uint64_t dir = FS_ROOT;

	k->batch_size = 512;
	GIVEN_DIR(k, FS_ROOT, "m");
	GIVEN_FILE(k, FS_ROOT, "f");
	for (int i = 0; i < LIMIT_PATH_BYTES / 2 + 1; i++) {
		dir = GIVEN_DIR(k, dir, "d");
	}

	assert_int_equal(fixture_rename(k, FS_ROOT, "m", dir, "m", 0), ELOOP);
	assert_true(k->gets < LIMIT_PATH_BYTES / 2 + 16);
	assert_int_equal(fixture_rename(k, FS_ROOT, "f", dir, "f", 0), 0);
}

TREE_TEST(moving_a_directory_moves_its_link_counts)
{
	struct tree_fixture *k = *state;
	uint64_t a;
	uint64_t b;
	uint64_t d;
	uint64_t parent;

	a = GIVEN_DIR(k, FS_ROOT, "a");
	b = GIVEN_DIR(k, FS_ROOT, "b");
	d = GIVEN_DIR(k, a, "d");

	assert_int_equal(fixture_rename(k, a, "d", b, "e", 0), 0);

	assert_int_equal(fixture_attr(k, a).nlink, 2);
	assert_int_equal(fixture_attr(k, b).nlink, 3);
	assert_int_equal(fixture_attr(k, a).version, k->index);
	assert_int_equal(fixture_attr(k, b).version, k->index);
	assert_int_equal(fixture_attr(k, b).mtime_ns,
			 fixture_attr(k, d).ctime_ns);
	assert_int_equal(fs_parent(fixture_reader(k), d, &parent), 0);
	assert_int_equal(parent, b);
}

TREE_TEST(a_replaced_file_becomes_an_orphan)
{
	struct tree_fixture *k = *state;
	uint64_t old;
	uint64_t new;

	old = GIVEN_TEXT(k, FS_ROOT, "k", "old");
	new = GIVEN_TEXT(k, FS_ROOT, "t", "new");

	assert_int_equal(fixture_rename(k, FS_ROOT, "t", FS_ROOT, "k", 0), 0);

	assert_int_equal(fixture_lookup(k, FS_ROOT, "k"), new);
	assert_int_equal(fixture_lookup(k, FS_ROOT, "t"), -ENOENT);
	assert_int_equal(fixture_attr(k, old).nlink, 0);
	assert_content(k, old, "old");
	assert_int_equal(fixture_usage(k).bytes_used, 3);
	assert_int_equal(fixture_usage(k).inodes_used, 2);
}

TREE_TEST(replacing_one_of_two_names_keeps_the_other)
{
	struct tree_fixture *k = *state;
	uint64_t old;

	old = GIVEN_FILE(k, FS_ROOT, "k");
	assert_int_equal(fixture_link(k, old, FS_ROOT, "k2"), 0);
	GIVEN_FILE(k, FS_ROOT, "t");

	assert_int_equal(fixture_rename(k, FS_ROOT, "t", FS_ROOT, "k", 0), 0);

	assert_int_equal(fixture_attr(k, old).nlink, 1);
	assert_int_equal(fixture_keys(k, 'o'), 0);
}

TREE_TEST(unlink_takes_names_not_directories)
{
	struct tree_fixture *k = *state;
	uint64_t ino;

	GIVEN_DIR(k, FS_ROOT, "d");
	ino = GIVEN_FILE(k, FS_ROOT, "f");
	assert_int_equal(fixture_link(k, ino, FS_ROOT, "g"), 0);

	assert_int_equal(fixture_unlink(k, FS_ROOT, "d"), EISDIR);
	assert_int_equal(fixture_unlink(k, FS_ROOT, "."), EISDIR);
	assert_int_equal(fixture_unlink(k, FS_ROOT, "missing"), ENOENT);
	assert_int_equal(fixture_unlink(k, FS_ROOT, "f"), 0);
	assert_int_equal(k->result.attr.nlink, 1);
	assert_int_equal(fixture_unlink(k, FS_ROOT, "f"), ENOENT);
	assert_int_equal(fixture_unlink(k, FS_ROOT, "g"), 0);
	assert_int_equal(k->result.attr.nlink, 0);
}

TREE_TEST(rmdir_takes_empty_directories)
{
	struct tree_fixture *k = *state;
	uint64_t d;

	d = GIVEN_DIR(k, FS_ROOT, "d");
	GIVEN_FILE(k, d, "f");

	assert_int_equal(fixture_rmdir(k, FS_ROOT, "missing"), ENOENT);
	assert_int_equal(fixture_rmdir(k, d, "f"), ENOTDIR);
	assert_int_equal(fixture_rmdir(k, FS_ROOT, "d"), ENOTEMPTY);
	assert_int_equal(fixture_rmdir(k, d, "."), EINVAL);
	assert_int_equal(fixture_rmdir(k, d, ".."), ENOTEMPTY);
	assert_int_equal(fixture_unlink(k, d, "f"), 0);
	assert_int_equal(fixture_rmdir(k, FS_ROOT, "d"), 0);

	assert_int_equal(fixture_attr(k, FS_ROOT).nlink, 2);
	assert_int_equal(fixture_attr(k, d).nlink, 0);
	assert_int_equal(fixture_lookup(k, d, "f"), -ENOENT);
	assert_int_equal(fixture_lookup(k, d, ".."), -ENOENT);
}

TREE_TEST(removing_changes_the_times_of_both)
{
	struct tree_fixture *k = *state;
	uint64_t ino;

	ino = GIVEN_FILE(k, FS_ROOT, "f");
	assert_int_equal(fixture_link(k, ino, FS_ROOT, "g"), 0);

	assert_int_equal(fixture_unlink(k, FS_ROOT, "f"), 0);

	assert_int_equal(fixture_attr(k, FS_ROOT).mtime_ns,
			 fixture_attr(k, ino).ctime_ns);
	assert_true(fixture_attr(k, ino).mtime_ns <
		    fixture_attr(k, ino).ctime_ns);
	assert_int_equal(fixture_attr(k, FS_ROOT).version, k->index);
}
