/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: one entry makes all edits of its list or none, touches nothing else, can be
 * undone, and is refused if its proposer has not seen an earlier one. */
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

#include "fs/tree/cache_key.h"
#include "fs/tree/history/former_name.h"
#include "fs/tree/history/revision_reader.h"
#include "fs/tree/journal/journal.h"
#include "fs/tree/ops/edits.h"
#include "fs/tree/records/key.h"
#include "fs/tree/records/quota.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_gc.h"

/* /app has conf, same and sub/deep. The staging directory has the file 1. */
static struct tree_fixture k;
static uint64_t app, sub, conf, same, deep, staging, item;
static struct buffer list;

static uint64_t given_staging(uint64_t limited_dir)
{
	struct fs_op op = {.kind = FS_OP_STAGE,
			   .flags = limited_dir != 0 ? FS_QUOTA : 0,
			   .dir = limited_dir};

	assert_int_equal(fixture_apply(&k, &op), 0);
	return k.result.attr.ino;
}

static int setup(void **)
{
	fixture_open(&k);
	k.level = FS_LEVEL_UNDO;
	assert_int_equal(
		fixture_apply(&k, &(struct fs_op){.kind = FS_OP_BACKFILL}), 0);
	app = GIVEN_DIR(&k, FS_ROOT, "app");
	conf = GIVEN_TEXT(&k, app, "conf", "old");
	same = GIVEN_TEXT(&k, app, "same", "same");
	sub = GIVEN_DIR(&k, app, "sub");
	deep = GIVEN_TEXT(&k, sub, "deep", "old");
	staging = given_staging(0);
	item = GIVEN_TEXT(&k, staging, "1", "new");
	return 0;
}

static int teardown(void **)
{
	assert_sound(&k);
	fixture_close(&k);
	buffer_deinit(&list);
	return 0;
}

#define EDIT_TEST(name) TEST_WITH(name, setup, teardown)

static void in(uint64_t dir, uint32_t name_count)
{
	fs_edits_add_directory(
		&list, &(struct fs_edited_directory){.ino = dir,
						     .staging = staging,
						     .name_count = name_count});
}

static void put(const char *name, uint32_t number)
{
	fs_edits_add(&list, (struct fs_edit){number, bytes_of_text(name)});
}

static int edit_having_seen(uint64_t dir, uint64_t index)
{
	int error =
		fixture_apply(&k, &(struct fs_op){.kind = FS_OP_EDIT,
						  .dir = dir,
						  .staging_dir = staging,
						  .version = index,
						  .data = buffer_bytes(&list)});

	buffer_reset(&list);
	return error;
}

static int edit(uint64_t dir)
{
	return edit_having_seen(dir, k.index);
}

static uint64_t next_event(void)
{
	struct fs_journal_span span;

	assert_int_equal(fs_journal_span(fixture_reader(&k), &span), 0);
	return span.next;
}

static void assert_events(uint64_t first, const char *expected)
{
	struct buffer memory = {}, text = {};
	struct fs_event e;

	for (uint64_t n = first; n < next_event(); n++) {
		assert_int_equal(
			fs_journal_get(fixture_reader(&k), n, &memory, &e), 0);
		buffer_printf(&text, "%c%.*s ", " +wa-mx*"[e.kind],
			      (int)e.path.size, e.path.data);
	}
	assert_string_equal(buffer_text(&text), expected);
	buffer_deinit(&memory);
	buffer_deinit(&text);
}

EDIT_TEST(one_changed_file_leaves_only_two_orphans)
{
	uint64_t first = next_event();

	in(sub, 1);
	put("deep", 1);
	assert_int_equal(edit(app), 0);
	assert_int_equal(fixture_lookup(&k, sub, "deep"), item);
	assert_int_equal(fixture_lookup(&k, app, "sub"), sub);
	assert_int_equal(fixture_lookup(&k, app, "same"), same);
	assert_int_equal(fixture_attr(&k, deep).nlink, 0);
	assert_int_equal(fixture_keys(&k, KEY_STAGING), 0);
	assert_int_equal(fixture_keys(&k, KEY_ORPHAN), 2);
	assert_events(first, "+/app/sub/deep ");
}

EDIT_TEST(names_come_go_and_change_their_types)
{
	uint64_t dir = GIVEN_DIR(&k, staging, "2");
	uint64_t first = next_event();

	in(app, 4);
	put("conf", 2);
	put("sub", 1);
	put("same", 0);
	put("never there", 0);
	assert_int_equal(edit(app), 0);
	assert_int_equal(fixture_lookup(&k, app, "conf"), dir);
	assert_int_equal(fixture_lookup(&k, app, "sub"), item);
	assert_int_equal(fixture_lookup(&k, app, "same"), -ENOENT);
	assert_int_equal(fixture_lookup(&k, sub, "deep"), deep);
	assert_events(first, "-/app/conf +/app/conf */app/conf -/app/sub "
			     "*/app/sub +/app/sub -/app/same ");
}

EDIT_TEST(the_state_just_before_it_is_a_revision)
{
	struct fs_revision_reader old;
	struct fs_attr attr;

	in(app, 2);
	put("conf", 1);
	put("sub", 0);
	assert_int_equal(edit(app), 0);
	assert_int_equal(fs_revision_reader_init(&old, fixture_reader(&k),
						 k.result.revision),
			 0);
	assert_int_equal(fs_resolve(&old.reader, "/app/conf", &attr), 0);
	assert_int_equal(attr.ino, conf);
	assert_int_equal(fs_resolve(&old.reader, "/app/sub/deep", &attr), 0);
}

EDIT_TEST(what_it_has_placed_survives_a_mistake_in_the_same_second)
{
	struct fs_revision_reader old;
	struct fs_attr attr;
	uint64_t next;

	in(app, 1);
	put("conf", 1);
	assert_int_equal(edit(app), 0);
	next = k.result.revision + 1;
	k.time_ns -= 1000000000;
	assert_int_equal(fixture_unlink(&k, app, "conf"), 0);
	assert_int_equal(
		fs_revision_reader_init(&old, fixture_reader(&k), next), 0);
	assert_int_equal(fs_resolve(&old.reader, "/app/conf", &attr), 0);
	assert_int_equal(attr.ino, item);
}

static void take_ino(void *context, const struct dentry *entry)
{
	*(uint64_t *)context = entry->ino;
}

EDIT_TEST(a_freed_directory_gets_a_former_name_where_it_was)
{
	struct tree_gc gc = {};
	uint64_t found = 0;

	in(app, 1);
	put("sub", 0);
	assert_int_equal(edit(FS_ROOT), 0);
	k.time_ns += 3600 * 1000000000ULL;
	while (fixture_keys(&k, KEY_STAGING) > 0) {
		assert_true(tree_gc_run(&k, &gc) > 0);
	}
	assert_int_equal(former_name_each(fixture_reader(&k), app,
					  bytes_of_text("sub"), take_ino,
					  &found),
			 0);
	assert_int_equal(found, sub);
}

EDIT_TEST(many_files_and_long_names_are_retired)
{
	char name[LIMIT_NAME_BYTES + 1];

	k.batch_size = 1000;
	in(app, 260);
	for (int i = 0; i < 260; i++) {
		snprintf(name, sizeof name, "%0*d", i % 2 == 0 ? 255 : 3, i);
		GIVEN_FILE(&k, app, name);
		put(name, 0);
	}
	assert_int_equal(edit(app), 0);
	assert_int_equal(fixture_attr(&k, app).size, 3);
	assert_int_equal(fixture_keys(&k, KEY_ORPHAN), 256);
	assert_int_equal(fixture_attr(&k, staging).size, 1 + 4);
}

EDIT_TEST(a_directory_gets_rights_and_limits_in_place)
{
	static const uint8_t xattrs[] = "\1\6\1\0user.ab";
	uint64_t limited = GIVEN_DIR(&k, app, "limited");
	struct fs_edited_directory d = {.ino = limited,
					.has_rights = true,
					.mode = 0750,
					.uid = 5,
					.limits = {FS_QUOTA_KEEP, 9},
					.xattrs = bytes_of(xattrs, 10)};
	struct fs_op limit = {
		.kind = FS_OP_QUOTA, .ino = limited, .limits = {0, 3}};
	struct fs_quota quota;

	assert_int_equal(fixture_apply(&k, &limit), 0);
	fs_edits_add_directory(&list, &d);
	assert_int_equal(edit(app), EINVAL); /* the attribute lacks its value */
	d.xattrs.size++;
	fs_edits_add_directory(&list, &d);
	assert_int_equal(edit(app), 0);
	assert_int_equal(fixture_attr(&k, limited).mode, S_IFDIR | 0750);
	assert_int_equal(fixture_attr(&k, limited).uid, 5);
	assert_int_equal(fs_getxattr(fixture_reader(&k), limited,
				     bytes_of_text("user.a"), nullptr),
			 0);
	assert_int_equal(fs_quota_of(fixture_reader(&k), limited, &quota), 0);
	assert_int_equal(quota.max.inodes, 9);
}

EDIT_TEST(an_item_stays_within_its_quota)
{
	uint64_t limited = GIVEN_DIR(&k, app, "limited");
	struct fs_op limit = {
		.kind = FS_OP_QUOTA, .ino = limited, .limits = {0, 9}};

	assert_int_equal(fixture_apply(&k, &limit), 0);
	GIVEN_DIR(&k, limited, "file");
	in(limited, 1);
	put("file", 1);
	assert_int_equal(edit(app), EXDEV);
	staging = given_staging(limited);
	GIVEN_TEXT(&k, staging, "1", "new");
	in(limited, 1);
	put("file", 1);
	assert_int_equal(edit(app), 0);
}

EDIT_TEST(the_loser_of_two_must_look_again)
{
	uint64_t loser = staging, seen = k.index;

	staging = given_staging(0);
	in(app, 1);
	put("same", 0);
	assert_int_equal(edit_having_seen(app, seen), 0);
	staging = loser;
	in(app, 1);
	put("conf", 1);
	assert_int_equal(edit_having_seen(app, seen), EAGAIN);
	in(app, 1);
	put("conf", 1);
	assert_int_equal(edit(app), 0);
}

/* The fixture checks that a refused operation stages nothing. */
EDIT_TEST(a_bad_edit_refuses_the_good_ones_before_it)
{
	const struct {
		const char *name;
		uint32_t item;
		int error;
	} cases[] = {{"a", 1, EINVAL},	 {"a", 7, ECANCELED},
		     {"a/b", 0, EINVAL}, {"..", 0, EINVAL},
		     {"", 0, EINVAL},	 {".raftfs", 0, EPERM}};

	for (size_t i = 0; i < COUNT_OF(cases); i++) {
		in(FS_ROOT, 2);
		put("good", 1);
		put(cases[i].name, cases[i].item);
		assert_int_equal(edit(FS_ROOT), cases[i].error);
	}
	in(sub, 0);
	in(app, 0);
	assert_int_equal(edit(app), EINVAL);
	in(app, FS_EDITS_MAX);
	for (int i = 0; i < FS_EDITS_MAX; i++) {
		put("a", 0);
	}
	assert_int_equal(edit(app), EINVAL);
}

EDIT_TEST(a_directory_that_was_moved_out_is_not_changed)
{
	assert_int_equal(fixture_rename(&k, app, "sub", FS_ROOT, "saved", 0),
			 0);
	in(sub, 1);
	put("deep", 1);
	assert_int_equal(edit(app), EAGAIN);
}

TEST(it_revokes_every_cache)
{
	struct kv_cache_keys keys =
		fs_cache_keys_of_op(&(struct fs_op){.kind = FS_OP_EDIT});

	assert_int_equal(keys.at[0], KV_CACHE_KEY_ANYTHING);
}
