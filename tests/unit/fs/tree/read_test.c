/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: lookups find names and resolve paths. A listing of a changing
 * directory neither skips nor repeats a name that existed throughout. */
#include <errno.h>
#include <stddef.h>
#include <string.h>
#include <sys/stat.h>

#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

struct names {
	char text[256];
	unsigned left; /* visits left before the listing stops */
	uint64_t last;
};

static bool visit(void *context, const struct fs_dirent *entry)
{
	struct names *names = context;

	assert_true(entry->cookie > names->last && entry->cookie > 2);
	names->last = entry->cookie;
	strncat(names->text, (const char *)entry->name.data, entry->name.size);
	strcat(names->text, " ");
	return --names->left > 0;
}

/* Read on from names->last, at most `count` entries. */
static void list(struct tree_fixture *k, uint64_t dir, uint64_t end,
		 unsigned count, struct names *names)
{
	names->left = count;
	assert_int_equal(fs_readdir(fixture_reader(k), dir, names->last, end,
				    visit, names),
			 0);
}

static uint64_t end_of(struct tree_fixture *k, uint64_t dir)
{
	uint64_t end;

	assert_int_equal(fs_dir_end(fixture_reader(k), dir, &end), 0);
	return end;
}

TREE_TEST(a_listing_is_in_the_order_of_making)
{
	struct tree_fixture *k = *state;
	struct names names = {};

	GIVEN_FILE(k, FS_ROOT, "z");
	GIVEN_DIR(k, FS_ROOT, "a");
	GIVEN_FILE(k, FS_ROOT, "m");

	list(k, FS_ROOT, end_of(k, FS_ROOT), 100, &names);

	assert_string_equal(names.text, "z a m ");
}

TREE_TEST(what_comes_later_is_not_listed)
{
	struct tree_fixture *k = *state;
	struct names names = {};
	uint64_t end;

	GIVEN_FILE(k, FS_ROOT, "a");
	GIVEN_FILE(k, FS_ROOT, "b");
	end = end_of(k, FS_ROOT);
	list(k, FS_ROOT, end, 1, &names);

	GIVEN_FILE(k, FS_ROOT, "c");
	list(k, FS_ROOT, end, 100, &names);

	assert_string_equal(names.text, "a b ");
}

TREE_TEST(removals_do_not_shift_a_listing)
{
	struct tree_fixture *k = *state;
	struct names names = {};
	uint64_t end;

	GIVEN_FILE(k, FS_ROOT, "a");
	GIVEN_FILE(k, FS_ROOT, "b");
	GIVEN_FILE(k, FS_ROOT, "c");
	GIVEN_FILE(k, FS_ROOT, "d");
	end = end_of(k, FS_ROOT);
	list(k, FS_ROOT, end, 2, &names);

	assert_int_equal(fixture_unlink(k, FS_ROOT, "a"), 0);
	assert_int_equal(fixture_unlink(k, FS_ROOT, "b"), 0);
	list(k, FS_ROOT, end, 100, &names);

	assert_string_equal(names.text, "a b c d ");
}

/* `mv t k` is repeated, so the name k exists throughout. */
TREE_TEST(a_replaced_name_is_neither_skipped_nor_repeated)
{
	struct tree_fixture *k = *state;
	struct names names = {};
	uint64_t end;

	GIVEN_FILE(k, FS_ROOT, "a");
	GIVEN_FILE(k, FS_ROOT, "k");
	GIVEN_FILE(k, FS_ROOT, "z");
	end = end_of(k, FS_ROOT);
	list(k, FS_ROOT, end, 1, &names);
	GIVEN_FILE(k, FS_ROOT, "t");
	assert_int_equal(fixture_rename(k, FS_ROOT, "t", FS_ROOT, "k", 0), 0);
	list(k, FS_ROOT, end, 1, &names);
	GIVEN_FILE(k, FS_ROOT, "t");
	assert_int_equal(fixture_rename(k, FS_ROOT, "t", FS_ROOT, "k", 0), 0);

	list(k, FS_ROOT, end, 100, &names);

	assert_string_equal(names.text, "a k z ");
}

TREE_TEST(exchanged_names_keep_their_places)
{
	struct tree_fixture *k = *state;
	struct names names = {};
	uint64_t end;

	GIVEN_FILE(k, FS_ROOT, "a");
	GIVEN_DIR(k, FS_ROOT, "b");
	end = end_of(k, FS_ROOT);
	list(k, FS_ROOT, end, 1, &names);

	assert_int_equal(
		fixture_rename(k, FS_ROOT, "a", FS_ROOT, "b", FS_EXCHANGE), 0);
	list(k, FS_ROOT, end, 100, &names);

	assert_string_equal(names.text, "a b ");
}

TREE_TEST(a_listing_outlives_a_restart)
{
	struct tree_fixture *k = *state;
	struct names names = {};
	uint64_t end;

	GIVEN_FILE(k, FS_ROOT, "a");
	GIVEN_FILE(k, FS_ROOT, "b");
	end = end_of(k, FS_ROOT);
	list(k, FS_ROOT, end, 1, &names);

	fixture_restart(k);
	list(k, FS_ROOT, end, 100, &names);

	assert_string_equal(names.text, "a b ");
}

TREE_TEST(listings_need_a_directory)
{
	struct tree_fixture *k = *state;
	struct names names = {};
	uint64_t ino;
	uint64_t out;

	ino = GIVEN_FILE(k, FS_ROOT, "f");

	assert_int_equal(fs_readdir(fixture_reader(k), ino, 0, 9, visit,
				    &names),
			 -ENOTDIR);
	assert_int_equal(fs_readdir(fixture_reader(k), 999, 0, 9, visit,
				    &names),
			 -ESTALE);
	assert_int_equal(fs_dir_end(fixture_reader(k), ino, &out), -ENOTDIR);
	assert_int_equal(fs_parent(fixture_reader(k), ino, &out), -ENOTDIR);
	assert_int_equal(fs_readdir(fixture_reader(k), FS_ROOT, UINT64_MAX,
				    UINT64_MAX, visit, &names),
			 0);
	assert_string_equal(names.text, "");
}

TREE_TEST(lookup_finds_names_and_dots)
{
	struct tree_fixture *k = *state;
	char name[LIMIT_NAME_BYTES + 2] = {};
	uint64_t dir;
	uint64_t file;
	uint64_t parent;

	dir = GIVEN_DIR(k, FS_ROOT, "d");
	file = GIVEN_FILE(k, dir, "f");
	memset(name, 'n', LIMIT_NAME_BYTES);

	assert_int_equal(fixture_lookup(k, dir, "f"), file);
	assert_int_equal(fixture_lookup(k, dir, "."), dir);
	assert_int_equal(fixture_lookup(k, dir, ".."), FS_ROOT);
	assert_int_equal(fixture_lookup(k, FS_ROOT, ".."), FS_ROOT);
	assert_int_equal(fixture_lookup(k, dir, "g"), -ENOENT);
	assert_int_equal(fixture_lookup(k, dir, ""), -ENOENT);
	assert_int_equal(fixture_lookup(k, dir, name), -ENOENT);
	name[LIMIT_NAME_BYTES] = 'n';
	assert_int_equal(fixture_lookup(k, dir, name), -ENAMETOOLONG);
	assert_int_equal(fixture_lookup(k, file, "x"), -ENOTDIR);
	assert_int_equal(fixture_lookup(k, 999, "x"), -ESTALE);
	assert_int_equal(fs_parent(fixture_reader(k), dir, &parent), 0);
	assert_int_equal(parent, FS_ROOT);
}

TREE_TEST(the_longest_name_can_be_made_and_found)
{
	struct tree_fixture *k = *state;
	char name[LIMIT_NAME_BYTES + 1] = {};
	uint64_t ino;

	memset(name, 'n', LIMIT_NAME_BYTES);

	ino = GIVEN_FILE(k, FS_ROOT, name);

	assert_int_equal(fixture_lookup(k, FS_ROOT, name), ino);
}

static int64_t resolve(struct tree_fixture *k, const char *path)
{
	struct fs_attr attr;
	int rc = fs_resolve(fixture_reader(k), path, &attr);

	return rc == 0 ? (int64_t)attr.ino : rc;
}

TREE_TEST(paths_are_walked)
{
	struct tree_fixture *k = *state;
	char path[LIMIT_PATH_BYTES + 1] = {};
	uint64_t dir;
	uint64_t file;
	int64_t link;

	dir = GIVEN_DIR(k, FS_ROOT, "d");
	file = GIVEN_FILE(k, dir, "f");
	assert_int_equal(fixture_symlink(k, FS_ROOT, "l", "d"), 0);
	link = (int64_t)k->result.attr.ino;
	memset(path, '/', LIMIT_PATH_BYTES);

	assert_int_equal(resolve(k, "/"), FS_ROOT);
	assert_int_equal(resolve(k, "/d"), dir);
	assert_int_equal(resolve(k, "//d///f"), file);
	assert_int_equal(resolve(k, "/d/"), dir);
	assert_int_equal(resolve(k, "/d/../d/./f"), file);
	assert_int_equal(resolve(k, "/l"), link);
	assert_int_equal(resolve(k, "/l/f"), -ELOOP);
	assert_int_equal(resolve(k, "/d/f/"), -ENOTDIR);
	assert_int_equal(resolve(k, "/d/f/x"), -ENOTDIR);
	assert_int_equal(resolve(k, "/x/f"), -ENOENT);
	assert_int_equal(resolve(k, ""), -ENOENT);
	assert_int_equal(resolve(k, "d/f"), -EINVAL);
	assert_int_equal(resolve(k, path), -ENAMETOOLONG);
}

TEST(nothing_is_there_before_the_root)
{
	struct memdisk *disk = memdisk_new();
	struct store *s = memstore_open(disk);
	struct buffer problem = {};
	struct fs_usage usage;
	struct fs_attr attr;

	assert_int_equal(fs_getattr(&s->reader, FS_ROOT, &attr), -ESTALE);
	assert_int_equal(fs_usage(&s->reader, &usage), -ESTALE);
	assert_int_equal(fs_check(&s->reader, &problem), 0);
	s->ops->close(s);
	memdisk_free(disk);
}

TREE_TEST(a_view_does_not_move)
{
	struct tree_fixture *k = *state;
	struct buffer out = {};
	struct kv_view *view;
	uint64_t ino;

	ino = GIVEN_FILE(k, FS_ROOT, "f");
	assert_int_equal(fixture_fill(k, ino, 0, 100000, 'a', 0), 0);
	view = k->store->ops->view(k->store);

	assert_int_equal(fixture_fill(k, ino, 0, 50000, 'b', FS_TRUNCATE), 0);
	assert_int_equal(fixture_unlink(k, FS_ROOT, "f"), 0);
	assert_int_equal(fixture_purge(k, ino), 0);

	assert_int_equal(fs_read(&view->reader, ino, 0, 200000, &out, nullptr),
			 0);
	assert_int_equal(out.size, 100000);
	assert_int_equal(out.data[0], 'a');
	assert_int_equal(out.data[99999], 'a');
	k->store->ops->view_close(k->store, view);
	buffer_deinit(&out);
}
