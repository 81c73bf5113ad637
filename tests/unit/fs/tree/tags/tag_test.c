/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a tag stays as it was made until it is removed, and then frees its space. It
 * never enters the history or the journal, and is found by the files that it holds. */
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

#include "fs/tree/journal/journal.h"
#include "fs/tree/records/key.h"
#include "fs/tree/records/quota.h"
#include "fs/tree/tags/tag_record.h"
#include "fs/tree/tags/tag_walk.h"
#include "fs/tree/undo/old_rights.h"
#include "fs/tree/undo/versioned_files.h"
#include "tests/lib/fakes/failing_batch.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_gc.h"

/* /app has sub/key. The staging directory `top` has its copy, but is no tag yet. */
static struct tree_fixture k;
static uint64_t app, sub, key, top, sub_copy, key_copy;

static int apply_inside(struct fs_op op)
{
	op.flags |= FS_IN_TAG;
	return fixture_apply(&k, &op);
}

static uint64_t given_inside(struct fs_op op)
{
	assert_int_equal(apply_inside(op), 0);
	return k.result.attr.ino;
}

static struct fs_op set_op(uint64_t dir, const char *name, const char *text)
{
	return (struct fs_op){.kind = FS_OP_SET,
			      .dir = dir,
			      .name = bytes_of_text(name),
			      .data = bytes_of_text(text)};
}

static void given_marks(void)
{
	struct fs_tag_walk walk = {};
	struct buffer marks = {};

	fs_tag_walk_begin(&walk, fixture_reader(&k), app, top);
	while (!fs_tag_walk_has_ended(&walk)) {
		walk.source = fixture_reader(&k);
		assert_int_equal(fs_tag_walk_mark(&walk, walk.source, &marks),
				 0);
		given_inside((struct fs_op){.kind = FS_OP_MARK_COPIES,
					    .staging_dir = top,
					    .data = buffer_bytes(&marks)});
	}
	fs_tag_walk_deinit(&walk);
	buffer_deinit(&marks);
}

static void given_copy(void)
{
	top = given_inside((struct fs_op){
		.kind = FS_OP_STAGE, .flags = FS_QUOTA, .dir = app});
	sub_copy = given_inside((struct fs_op){
		.kind = FS_OP_MKDIR, .dir = top, .name = bytes_of_text("sub")});
	key_copy = given_inside(set_op(sub_copy, "key", "secret"));
	given_marks();
}

static int tag(const char *name, uint64_t staging)
{
	struct fs_op op = {.kind = FS_OP_TAG,
			   .flags = FS_QUOTA,
			   .name = bytes_of_text(name),
			   .staging_dir = staging,
			   .data = bytes_of_text("/app"),
			   .limits = {1 << 20, 2000}};

	return fixture_apply(&k, &op);
}

static int untag(const char *name)
{
	return fixture_apply(&k, &(struct fs_op){.kind = FS_OP_UNTAG,
						 .name = bytes_of_text(name)});
}

static void collect_garbage(void)
{
	for (int i = 0; i < 5; i++) {
		k.time_ns += 11ULL * 1000000000;
		tree_gc_run(&k, &(struct tree_gc){});
	}
}

static int find_holder(const char *path, uint64_t ino)
{
	struct buffer inos = {};
	struct fs_tag found;
	int rc;

	buffer_append(&inos, &ino, sizeof ino);
	rc = fs_tag_find_holder(fixture_reader(&k), path, &inos, &found);
	buffer_deinit(&inos);
	if (rc == 0) {
		assert_string_equal(found.name, "v1");
	}
	return rc;
}

static int setup(void **)
{
	fixture_open(&k);
	k.level = FS_LEVEL_UNDO;
	collect_garbage();
	app = GIVEN_DIR(&k, FS_ROOT, "app");
	assert_int_equal(
		fixture_apply(&k, &(struct fs_op){.kind = FS_OP_QUOTA,
						  .ino = app,
						  .limits = {1 << 20, 2000}}),
		0);
	sub = GIVEN_DIR(&k, app, "sub");
	key = GIVEN_TEXT(&k, sub, "key", "secret");
	given_copy();
	return 0;
}

static int teardown(void **)
{
	assert_sound(&k);
	fixture_close(&k);
	return 0;
}

#define TAG_TEST(name) TEST_WITH(name, setup, teardown)

TAG_TEST(a_tag_stays_with_the_times_of_its_source)
{
	struct fs_attr copy, source = fixture_attr(&k, key);

	assert_int_equal(fs_tag_getattr(fixture_reader(&k), key_copy, &copy),
			 -ESTALE);
	assert_int_equal(tag("v1", top), 0);
	collect_garbage();
	assert_int_equal(fs_tag_getattr(fixture_reader(&k), key_copy, &copy),
			 0);
	assert_int_equal(copy.mtime_ns, source.mtime_ns);
	assert_int_equal(copy.ctime_ns, source.ctime_ns);
	assert_int_equal(copy.birth_ns, source.birth_ns);
	assert_content(&k, key_copy, "secret");
	assert_int_equal(fs_tag_getattr(fixture_reader(&k), key, &copy),
			 -ESTALE);
}

TAG_TEST(the_copy_of_a_file_without_a_birth_time_has_none)
{
	struct buffer mark = {};

	tag_mark_encode(&(struct tag_mark){.copy = key_copy, .source = key},
			&mark);
	given_inside((struct fs_op){.kind = FS_OP_MARK_COPIES,
				    .staging_dir = top,
				    .data = buffer_bytes(&mark)});
	buffer_deinit(&mark);
	assert_int_equal(fixture_attr(&k, key_copy).birth_ns, 0);
	assert_content(&k, key_copy, "secret");
}

TAG_TEST(late_operations_do_not_change_a_tag)
{
	assert_int_equal(tag("v1", top), 0);
	assert_int_equal(apply_inside(set_op(sub_copy, "key", "late")),
			 ECANCELED);
	assert_int_equal(apply_inside((struct fs_op){.kind = FS_OP_SETATTR,
						     .ino = key_copy,
						     .valid = FS_SET_SIZE}),
			 ECANCELED);
	assert_int_equal(fixture_apply(&k,
				       &(struct fs_op){.kind = FS_OP_DISCARD,
						       .staging_dir = top}),
			 ECANCELED);
	assert_int_equal(fixture_apply(&k,
				       &(struct fs_op){.kind = FS_OP_REPLACE,
						       .dir = app,
						       .staging_dir = top}),
			 ECANCELED);
	assert_int_equal(tag("v2", top), ECANCELED);
}

TAG_TEST(the_flag_hides_no_change_of_the_tree_from_the_history)
{
	struct fs_op link = {.kind = FS_OP_LINK,
			     .ino = key,
			     .dir = top,
			     .name = bytes_of_text("link")};

	assert_int_equal(apply_inside(set_op(sub, "key", "new")), ECANCELED);
	assert_int_equal(apply_inside(link), ECANCELED);
}

TAG_TEST(a_name_is_given_once_and_tags_are_limited)
{
	const struct fs_op stage = {.kind = FS_OP_STAGE};
	char name[16];

	k.batch_size = 256;
	for (int i = 0; i < 1024; i++) {
		snprintf(name, sizeof name, "v%d", i);
		assert_int_equal(tag(name, given_inside(stage)), 0);
	}
	assert_int_equal(tag("v1", top), EEXIST);
	assert_int_equal(tag("another", top), EMLINK);
	assert_int_equal(untag("another"), ENOENT);
	assert_int_equal(untag("v1"), 0);
	assert_int_equal(tag("v1", top), 0);
}

TAG_TEST(an_abandoned_copy_is_removed)
{
	collect_garbage();
	assert_int_equal(fixture_keys(&k, KEY_ORIGIN), 0);
	assert_int_equal(fixture_usage(&k).inodes_used, 4);
	assert_int_equal(tag("v1", top), ECANCELED);
}

TAG_TEST(a_removed_tag_frees_its_space_and_leaves_no_versions_or_events)
{
	size_t history_keys = fixture_keys(&k, KEY_HISTORY);
	size_t journal_keys = fixture_keys(&k, KEY_JOURNAL);
	struct fs_quota quota;

	k.time_ns += 3600ULL * 1000000000;
	given_inside(set_op(sub_copy, "key", "longer"));
	assert_int_equal(tag("v1", top), 0);
	assert_int_equal(fs_quota_of(fixture_reader(&k), app, &quota), 0);
	assert_int_equal(quota.used.bytes, 12);
	assert_int_equal(untag("v1"), 0);
	assert_true(fs_tag_lingers(fixture_reader(&k), top));
	collect_garbage();

	assert_false(fs_tag_lingers(fixture_reader(&k), top));
	assert_int_equal(fs_quota_of(fixture_reader(&k), app, &quota), 0);
	assert_int_equal(quota.used.bytes, 6);
	assert_int_equal(quota.used.inodes, 2);
	assert_int_equal(fixture_keys(&k, KEY_INODE), 4);
	assert_int_equal(fixture_keys(&k, KEY_ORIGIN), 0);
	assert_int_equal(fixture_keys(&k, KEY_HISTORY), history_keys);
	assert_int_equal(fixture_keys(&k, KEY_JOURNAL), journal_keys);
}

TAG_TEST(the_reader_shows_the_limits_of_the_source)
{
	struct fs_tag_reader t;
	struct usage_part max;
	struct fs_attr attr;

	assert_int_equal(tag("v1", top), 0);
	assert_int_equal(fs_tag_reader_init(&t, fixture_reader(&k), "v1"), 0);
	assert_int_equal(fs_tag_resolve(&t.reader, &t.tag, "//app/", &attr), 0);
	assert_true(attr.is_quota_top);
	assert_int_equal(fs_quota_limits(&t.reader, attr.ino, &max), 0);
	assert_int_equal(max.inodes, 2000);
	assert_int_equal(
		fs_tag_resolve(&t.reader, &t.tag, "/app/sub/key", &attr), 0);
	assert_int_equal(attr.ino, key_copy);
	assert_int_equal(fs_tag_resolve(&t.reader, &t.tag, "/apple", &attr),
			 -EXDEV);
	assert_int_equal(fs_tag_resolve(&t.reader, &t.tag, "/app/..", &attr),
			 -EINVAL);
}

TAG_TEST(a_holder_is_found_by_the_old_path_the_new_path_or_the_inode)
{
	assert_int_equal(find_holder("/other", 0), -EBUSY);
	assert_int_equal(tag("v1", top), 0);
	assert_int_equal(find_holder("/", 0), 0);
	assert_int_equal(find_holder("/app/sub/other", 0), -ENOENT);

	assert_int_equal(fixture_rename(&k, sub, "key", app, "moved", 0), 0);
	assert_int_equal(find_holder("/app/sub/key", 0), 0);
	assert_int_equal(find_holder("/app/moved", 0), 0);

	assert_int_equal(fixture_unlink(&k, app, "moved"), 0);
	assert_int_equal(find_holder("/app/moved", key), 0);
	assert_int_equal(fixture_rename(&k, app, "sub", app, "renamed", 0), 0);
	assert_int_equal(find_holder("/app/renamed/key", 0), 0);
}

TAG_TEST(the_staged_copies_of_a_restore_are_told_from_a_tag)
{
	bool has;

	assert_int_equal(fs_has_staged_copies(fixture_reader(&k), &has), 0);
	assert_false(has);
	assert_int_equal(
		fixture_apply(&k, &(struct fs_op){.kind = FS_OP_STAGE}), 0);
	assert_int_equal(fs_has_staged_copies(fixture_reader(&k), &has), 0);
	assert_true(has);
}

TAG_TEST(a_walk_counts_what_a_copy_is_charged)
{
	struct fs_usage before = fixture_usage(&k), after;
	uint64_t dir = GIVEN_DIR(&k, FS_ROOT, "dir");
	uint64_t sparse = GIVEN_FILE(&k, dir, "sparse");
	struct fs_tag_walk walk = {};
	char name[16];

	assert_int_equal(fixture_fill(&k, sparse, 1 << 26, 5, 'x', 0), 0);
	assert_int_equal(fixture_truncate(&k, sparse, 1 << 27), 0);
	assert_int_equal(fixture_link(&k, sparse, dir, "link"), 0);
	k.batch_size = 256;
	for (int i = 0; i < 300; i++) {
		snprintf(name, sizeof name, "%d", i);
		GIVEN_TEXT(&k, dir, name, name);
		snprintf(name, sizeof name, "d%d", i);
		GIVEN_TEXT(&k, GIVEN_DIR(&k, dir, name), "f", "x");
	}
	after = fixture_usage(&k);
	fs_tag_walk_begin(&walk, fixture_reader(&k), dir, 0);
	while (!fs_tag_walk_has_ended(&walk)) {
		assert_int_equal(fs_tag_walk_measure(&walk), 0);
	}
	/* The copy has the whole block of the five bytes. */
	assert_int_equal(walk.size.bytes,
			 after.bytes_used - before.bytes_used + 32768 - 5);
	assert_int_equal(walk.size.inodes, 903);
	fs_tag_walk_deinit(&walk);
}

static bool owns_all(void *, const struct fs_attr *)
{
	return true;
}

static bool admits_all(void *, const struct acl_rights *)
{
	return true;
}

/* Return the first error of a series of reads that all succeed in a healthy store. */
static int read_all(struct kv_reader *r)
{
	struct fs_old_rights rights = {r,	   r,	    true,   owns_all,
				       admits_all, nullptr, FS_ROOT};
	struct fs_tag_walk walk = {};
	struct fs_tag_reader t;
	struct fs_attr attr;
	int rc = fs_tag_reader_init(&t, r, "v1");

	rc = rc != 0 ? rc
		     : fs_tag_resolve(&t.reader, &t.tag, "/app/sub/key", &attr);
	rc = rc != 0 ? rc : fs_tag_getattr(r, key_copy, &attr);
	rc = rc != 0 ? rc : fs_old_rights_open(&rights, &attr);
	rc = rc != 0 ? rc
		     : fs_old_rights_look_up(&rights, sub_copy,
					     bytes_of_text("key"), &attr);
	rc = rc != 0 ? rc
		     : fs_tag_find_holder(r, "/other", &(struct buffer){},
					  &t.tag);
	fs_tag_walk_begin(&walk, r, top, 0);
	rc = rc != -ENOENT ? rc : fs_tag_walk_measure(&walk);
	fs_tag_walk_deinit(&walk);
	return rc;
}

static void assert_each_failure_is_reported(void)
{
	struct failing_batch failing;
	unsigned count;

	failing_batch_init_reader(&failing, fixture_reader(&k));
	assert_int_equal(read_all(&failing.batch.reader), 0);
	count = failing.calls;
	for (failing.nth = 1; failing.nth <= count; failing.nth++) {
		failing.calls = 0;
		assert_int_equal(read_all(&failing.batch.reader), -EIO);
	}
}

TAG_TEST(a_failed_read_neither_grants_access_nor_hides_a_holder)
{
	assert_int_equal(tag("v1", top), 0);
	assert_each_failure_is_reported();

	k.time_ns += 3600ULL * 1000000000;
	assert_int_equal(fixture_unlink(&k, sub, "key"), 0);
	assert_int_equal(fixture_rmdir(&k, app, "sub"), 0);
	assert_int_equal(fixture_rmdir(&k, FS_ROOT, "app"), 0);
	collect_garbage();
	GIVEN_DIR(&k, GIVEN_DIR(&k, FS_ROOT, "app"), "sub");
	assert_each_failure_is_reported();
}

TAG_TEST(the_check_finds_a_tag_without_its_directory)
{
	struct fs_tag stray = {.name = "stray", .path = "/app", .top = top};
	struct buffer problem = {};

	k.batch_size = 256;
	GIVEN_FILE(&k, FS_ROOT, "opens-a-batch");
	tag_record_put(k.batch, &stray, bytes_of("", 0));
	assert_int_equal(fs_check(fixture_reader(&k), &problem), -EUCLEAN);
	assert_memory_equal(problem.data, "TG1", 3);
	tag_record_remove(k.batch, &stray, k.index);

	buffer_reset(&problem);
	tag_record_put_origin(k.batch, key, (struct fs_tag_origin){app, key});
	assert_int_equal(fs_check(fixture_reader(&k), &problem), -EUCLEAN);
	assert_memory_equal(problem.data, "TG2", 3);
	tag_record_remove_origin(k.batch, key);
	buffer_deinit(&problem);
}
