/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the version of a file changes with every change of it, and an
 * operation with a condition changes nothing unless the condition holds. */
#include <errno.h>
#include <stddef.h>
#include <sys/stat.h>

#include "fs/tree/ops/staging.h"
#include "fs/tree/records/key.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

/* /app/file contains "old". */
static struct tree_fixture k;
static uint64_t app, file;

static void given_tree(uint32_t level)
{
	fixture_open(&k);
	k.level = level;
	assert_int_equal(
		fixture_apply(&k, &(struct fs_op){.kind = FS_OP_BACKFILL}), 0);
	app = GIVEN_DIR(&k, FS_ROOT, "app");
	file = GIVEN_TEXT(&k, app, "file", "old");
}

static int setup(void **)
{
	given_tree(FS_LEVEL_CONDITIONS);
	return 0;
}

static int teardown(void **)
{
	assert_sound(&k);
	fixture_close(&k);
	return 0;
}

static uint64_t version_of(uint64_t ino)
{
	uint64_t version = 0;

	assert_int_equal(fs_file_version(fixture_reader(&k), ino, &version), 0);
	assert_in_range(version, 1, (1ULL << 53) - 1);
	return version;
}

/* The clock stands still, as it does for the entries of one batch. */
static void apply_at_once(const struct fs_op *op)
{
	k.time_ns = (uint64_t)fixture_attr(&k, file).ctime_ns;
	assert_int_equal(fixture_apply(&k, op), 0);
}

static void chmod_at_once(void)
{
	apply_at_once(&(struct fs_op){.kind = FS_OP_SETATTR,
				      .ino = file,
				      .valid = FS_SET_MODE,
				      .mode = 0600});
}

static int by_name(enum fs_op_kind kind, const char *name, uint32_t flags,
		   uint64_t version)
{
	struct fs_op op = {.kind = kind,
			   .flags = flags,
			   .dir = app,
			   .name = bytes_of_text(name),
			   .mode = 0666,
			   .umask = 027,
			   .if_version = version};

	if (kind == FS_OP_SET) {
		op.data = bytes_of_text("new");
	}
	return fixture_apply(&k, &op);
}

static int set_if(const char *name, uint64_t version)
{
	return by_name(FS_OP_SET, name, FS_IF_VERSION, version);
}

static int unlink_if(const char *name, uint64_t version)
{
	return by_name(FS_OP_UNLINK, name, FS_IF_VERSION, version);
}

static int set_if_absent(const char *name)
{
	return by_name(FS_OP_SET, name, FS_EXCL, 0);
}

static int write_if(uint64_t version)
{
	struct fs_op op = {.kind = FS_OP_WRITE,
			   .flags = FS_TRUNCATE | FS_IF_VERSION,
			   .ino = file,
			   .data = bytes_of_text("n"),
			   .if_version = version};

	return fixture_apply(&k, &op);
}

/* Replace the content of the root by nothing, as `raftfsctl apply` would. */
static void retire_everything(void)
{
	struct fs_op op = {.kind = FS_OP_STAGE, .mode = 0700};

	assert_int_equal(fixture_apply(&k, &op), 0);
	op = (struct fs_op){.kind = FS_OP_REPLACE,
			    .dir = FS_ROOT,
			    .staging_dir = k.result.attr.ino};
	assert_int_equal(fixture_apply(&k, &op), 0);
}

#define FIXTURE_TEST(name) TEST_WITH(name, setup, teardown)

/* --- Versions ------------------------------------------------------------- */

FIXTURE_TEST(every_change_gives_a_new_version)
{
	const struct bytes a = bytes_of_text("a"), b = bytes_of_text("b");
	const struct bytes name = bytes_of_text("file");
	const struct bytes xattr = bytes_of_text("user.x");
	const struct fs_op ops[] = {
		{.kind = FS_OP_SETATTR, .ino = file, .valid = FS_SET_MODE},
		{.kind = FS_OP_SETATTR, .ino = file, .valid = FS_SET_UID},
		{.kind = FS_OP_SETATTR, .ino = file, .valid = FS_SET_ATIME},
		{.kind = FS_OP_SETATTR, .ino = file, .valid = FS_SET_MTIME},
		{.kind = FS_OP_SETXATTR, .ino = file, .name = xattr},
		{.kind = FS_OP_REMOVEXATTR, .ino = file, .name = xattr},
		{.kind = FS_OP_LINK, .ino = file, .dir = app, .name = a},
		{.kind = FS_OP_RENAME,
		 .dir = app,
		 .name = a,
		 .new_dir = app,
		 .new_name = b},
		{.kind = FS_OP_UNLINK, .dir = app, .name = b},
		{.kind = FS_OP_WRITE, .ino = file, .data = a},
		{.kind = FS_OP_SET, .dir = app, .name = name, .data = a},
		{.kind = FS_OP_ALLOCATE, .ino = file, .length = 9},
		{.kind = FS_OP_PUNCH, .ino = file, .length = 1},
		{.kind = FS_OP_COPY,
		 .ino = file,
		 .source = file,
		 .offset = 20,
		 .length = 1},
		{.kind = FS_OP_SETATTR, .ino = file, .valid = FS_SET_SIZE},
		{.kind = FS_OP_CREATE,
		 .flags = FS_TRUNCATE,
		 .dir = app,
		 .name = name},
	};

	for (size_t i = 0; i < COUNT_OF(ops); i++) {
		uint64_t before = version_of(file);

		apply_at_once(&ops[i]);
		if (version_of(file) <= before) {
			fail_msg("operation %zu has left the version", i);
		}
	}
}

FIXTURE_TEST(only_changes_of_the_file_count)
{
	uint64_t version;

	chmod_at_once();
	version = version_of(file);
	GIVEN_TEXT(&k, app, "other", "x");
	assert_int_equal(fixture_create(&k, app, "file", 0), 0);
	assert_int_equal(fixture_rename(&k, FS_ROOT, "app", FS_ROOT, "b", 0),
			 0);
	fixture_restart(&k);
	assert_int_equal(version_of(file), version);
}

/* Page caches and the history rely on the version of the content. */
FIXTURE_TEST(attributes_show_nothing_of_the_new_index)
{
	uint64_t content_version = fixture_attr(&k, file).version;
	uint64_t version;

	chmod_at_once();
	version = version_of(file);
	k.index += (1ULL << 32) - 1;
	chmod_at_once();
	assert_int_equal(version_of(file), version + (1ULL << (32 + 13)));
	assert_int_equal(fixture_attr(&k, file).version, content_version);
	assert_int_equal(fixture_attr(&k, file).mode, S_IFREG | 0600);
	assert_int_equal(fixture_attr(&k, file).rdev, 0);
}

FIXTURE_TEST(version_stays_below_2_to_the_53)
{
	k.index = 1ULL << 45;
	chmod_at_once();
	assert_int_equal(set_if("file", version_of(file)), 0);
}

FIXTURE_TEST(file_that_is_made_again_has_a_new_version)
{
	uint64_t version = version_of(file);
	uint64_t time_ns = (uint64_t)fixture_attr(&k, file).ctime_ns;

	assert_int_equal(fixture_unlink(&k, app, "file"), 0);
	k.time_ns = time_ns;
	assert_int_equal(fixture_set(&k, app, "file", "old"), 0);
	assert_true(version_of(k.result.attr.ino) > version);
	assert_int_equal(set_if("file", version), ECANCELED);
}

/* The second tree is the first one as it is restored a day later. */
FIXTURE_TEST(restored_cluster_does_not_repeat_a_version)
{
	uint64_t lost_version, lost_index;

	assert_int_equal(fixture_set(&k, app, "file", "lost"), 0);
	lost_version = version_of(file);
	lost_index = k.index;
	fixture_close(&k);
	given_tree(FS_LEVEL_CONDITIONS);
	k.time_ns += 86400 * 1000000000ULL;
	assert_int_equal(fixture_set(&k, app, "file", "other"), 0);
	assert_int_equal(k.index, lost_index);
	assert_int_equal(set_if("file", lost_version), ECANCELED);
}

FIXTURE_TEST(lower_levels_store_the_old_bytes)
{
	static const uint8_t mode[] = {0x80, 0x81, 0, 0}, rdev[4] = {};
	struct buffer record = {};
	struct key key;
	uint64_t version;

	k.level = FS_LEVEL_HISTORY;
	k.index += 1ULL << 33;
	chmod_at_once();
	assert_int_equal(kv_get(fixture_reader(&k),
				key_number(&key, KEY_INODE, file), &record),
			 0);
	assert_memory_equal(record.data + 4, mode, sizeof mode);
	assert_memory_equal(record.data + 20, rdev, sizeof rdev);
	buffer_deinit(&record);
	k.level = FS_LEVEL_CONDITIONS;
	version = version_of(file);
	chmod_at_once();
	assert_true(version_of(file) > version);
}

/* --- Conditions ----------------------------------------------------------- */

FIXTURE_TEST(conditions_need_level_5)
{
	const struct fs_op ops[] = {
		{.kind = FS_OP_SET, .flags = FS_EXCL},
		{.kind = FS_OP_SET, .flags = FS_IF_VERSION},
		{.kind = FS_OP_WRITE, .flags = FS_IF_VERSION},
		{.kind = FS_OP_UNLINK, .flags = FS_IF_VERSION},
	};

	for (size_t i = 0; i < COUNT_OF(ops); i++) {
		assert_int_equal(fs_op_level(&ops[i]), 5);
	}
}

FIXTURE_TEST(set_of_an_inode_needs_its_name)
{
	struct fs_op op = {.kind = FS_OP_SET,
			   .flags = FS_TRUNCATE,
			   .dir = app,
			   .name = bytes_of_text("other"),
			   .ino = file,
			   .data = bytes_of_text("mine")};

	k.level = FS_LEVEL_UNDO;
	assert_int_equal(fs_op_level(&op), 8);
	assert_int_equal(fixture_apply(&k, &op), ESTALE);
	assert_int_equal(set_if_absent("other"), 0);
	assert_int_equal(fixture_apply(&k, &op), ESTALE);
	op.name = bytes_of_text("file");
	assert_int_equal(fixture_apply(&k, &op), 0);
	assert_content(&k, file, "mine");
}

FIXTURE_TEST(change_needs_exactly_the_version)
{
	const uint64_t version = version_of(file);
	const uint64_t wrong[] = {0, version - 1, version + 1,
				  version + (1ULL << 53), UINT64_MAX};

	for (size_t i = 0; i < COUNT_OF(wrong); i++) {
		assert_int_equal(set_if("file", wrong[i]), ECANCELED);
		assert_int_equal(write_if(wrong[i]), ECANCELED);
		assert_int_equal(unlink_if("file", wrong[i]), ECANCELED);
	}
	assert_int_equal(set_if("file", version), 0);
	assert_content(&k, file, "new");
	assert_int_equal(write_if(version), ECANCELED);
	assert_int_equal(write_if(version_of(file)), 0);
	assert_content(&k, file, "n");
	assert_int_equal(unlink_if("file", version_of(file)), 0);
	assert_int_equal(fixture_lookup(&k, app, "file"), -ENOENT);
}

FIXTURE_TEST(missing_file_has_no_version)
{
	uint64_t version = version_of(file);

	assert_int_equal(fixture_unlink(&k, app, "file"), 0);
	assert_int_equal(set_if("file", 0), ECANCELED);
	assert_int_equal(set_if("file", version), ECANCELED);
	assert_int_equal(unlink_if("file", version), ECANCELED);
	assert_int_equal(write_if(version_of(file)), ECANCELED);
	assert_int_equal(fixture_purge(&k, file), 0);
	assert_int_equal(write_if(version), ECANCELED);
	assert_int_equal(fixture_rmdir(&k, FS_ROOT, "app"), 0);
	assert_int_equal(set_if("file", version), ECANCELED);
	assert_int_equal(set_if_absent("file"), ENOENT);
}

FIXTURE_TEST(only_regular_files_have_versions)
{
	GIVEN_DIR(&k, app, "dir");
	assert_int_equal(fixture_symlink(&k, app, "link", "file"), 0);
	assert_int_equal(fixture_mknod(&k, app, "null", S_IFCHR, 259), 0);
	assert_int_equal(fixture_attr(&k, k.result.attr.ino).rdev, 259);
	assert_int_equal(set_if("dir", 1), EISDIR);
	assert_int_equal(set_if("..", 1), EISDIR);
	assert_int_equal(unlink_if("link", 1), ELOOP);
	assert_int_equal(unlink_if("null", 1), EINVAL);
}

FIXTURE_TEST(absent_means_no_inode_of_any_type)
{
	GIVEN_DIR(&k, app, "dir");
	assert_int_equal(fixture_symlink(&k, app, "link", "nowhere"), 0);
	assert_int_equal(set_if_absent("file"), EEXIST);
	assert_int_equal(set_if_absent("dir"), EEXIST);
	assert_int_equal(set_if_absent("link"), EEXIST);
	assert_int_equal(set_if_absent("."), EEXIST);
	assert_content(&k, file, "old");
	assert_int_equal(set_if_absent("new"), 0);
	assert_true(k.result.created);
	assert_int_equal(k.result.attr.mode, S_IFREG | 0640);
	assert_content(&k, k.result.attr.ino, "new");
}

FIXTURE_TEST(retired_content_takes_no_conditional_change)
{
	uint64_t version = version_of(file);

	retire_everything();
	assert_int_equal(version_of(file), version);
	assert_int_equal(write_if(version), ECANCELED);
	assert_int_equal(set_if("file", version), ECANCELED);
	assert_int_equal(unlink_if("file", version), ECANCELED);
	assert_int_equal(set_if_absent("new"), ENOENT);
}

FIXTURE_TEST(one_name_in_the_tree_is_enough)
{
	retire_everything();
	assert_int_equal(fixture_link(&k, file, FS_ROOT, "kept"), 0);
	assert_int_equal(write_if(version_of(file)), 0);
}

/* The directories are made without a journal, which would look for the path of each. */
FIXTURE_TEST(a_condition_works_at_any_depth)
{
	fixture_close(&k);
	fixture_open(&k);
	k.batch_size = 1024;
	app = FS_ROOT;
	for (int i = 0; i <= STAGING_DEPTH_MAX; i++) {
		app = GIVEN_DIR(&k, app, "d");
	}
	file = GIVEN_TEXT(&k, app, "file", "old");
	k.level = FS_LEVEL_CONDITIONS;

	assert_int_equal(set_if("file", version_of(file) + 1), ECANCELED);
	assert_int_equal(set_if("file", version_of(file)), 0);
	assert_content(&k, file, "new");
}
