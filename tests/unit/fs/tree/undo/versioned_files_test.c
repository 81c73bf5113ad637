/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: `raftfsctl forget` finds a file by any name that it had, and reads no more
 * of a large tree than of a small one. */
#include <errno.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "fs/tree/history/history_record.h"
#include "fs/tree/history/revision_reader.h"
#include "fs/tree/lock/lock.h"
#include "fs/tree/ops/staging.h"
#include "fs/tree/undo/versioned_files.h"
#include "tests/lib/fakes/counting_reader.h"
#include "tests/lib/models/treegen.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

static struct tree_fixture fixture;
static struct tree_fixture *const k = &fixture;

static int find(const char *path, struct buffer *inos)
{
	return fs_versioned_files(fixture_reader(k), path, inos,
				  &(bool){false});
}

TEST(a_file_is_found_by_a_name_that_no_revision_has)
{
	struct buffer inos = {};
	uint64_t ino;

	fixture_open(k);
	k->level = FS_LEVEL_HISTORY;
	k->time_ns = 600 * 1000000000ULL;
	ino = GIVEN_TEXT(k, FS_ROOT, "next", "secret");
	k->time_ns = 660 * 1000000000ULL;
	assert_int_equal(fixture_rename(k, FS_ROOT, "next", FS_ROOT, "key", 0),
			 0);
	assert_int_equal(fixture_unlink(k, FS_ROOT, "key"), 0);
	GIVEN_TEXT(k, FS_ROOT, "key", "harmless");

	assert_int_equal(find("/ke", &inos), -ENOENT);
	assert_int_equal(find("//key", &inos), 0);
	assert_int_equal(inos.size, sizeof ino);
	assert_memory_equal(inos.data, &ino, sizeof ino);
	buffer_deinit(&inos);
	fixture_close(k);
}

/* --- With former names ---------------------------------------------------- */

static struct buffer found;

static int setup(void **)
{
	fixture_open(k);
	k->level = FS_LEVEL_CONDITIONS;
	k->time_ns = 600 * 1000000000ULL;
	return 0;
}

static int teardown(void **)
{
	assert_sound(k);
	fixture_close(k);
	buffer_deinit(&found);
	return 0;
}

static void next_minute(void)
{
	k->time_ns += 60000000000 - k->time_ns % 60000000000;
}

static uint64_t given(struct fs_op op)
{
	assert_int_equal(fixture_apply(k, &op), 0);
	return k->result.attr.ino;
}

static void given_limit(enum fs_history_limit which, uint64_t value)
{
	struct fs_capacity wanted = {};
	struct buffer data = {};

	wanted.history[which] = value;
	wanted.sets_history[which] = true;
	fs_capacity_encode(&wanted, &data);
	given((struct fs_op){.kind = FS_OP_LIMITS,
			     .data = buffer_bytes(&data)});
	buffer_deinit(&data);
}

static void given_renamed(uint64_t dir, const char *name, uint64_t new_dir,
			  const char *new_name)
{
	assert_int_equal(fixture_rename(k, dir, name, new_dir, new_name, 0), 0);
}

static void given_discarded(uint64_t staging, uint64_t target,
			    struct bytes name)
{
	given((struct fs_op){
		.kind = FS_OP_DISCARD, .dir = target, .staging_dir = staging});
	given((struct fs_op){.kind = FS_OP_UNLINK,
			     .flags = FS_DISCARDED,
			     .dir = staging,
			     .name = name});
}

/* Search as the command does. Return the number of reads. */
static uint64_t search(const char *path)
{
	struct counting_reader c;
	struct kv_reader *r = counting_reader_init(&c, fixture_reader(k));
	int rc;

	buffer_reset(&found);
	rc = fs_versioned_files(r, path, &found, &(bool){false});
	assert_true(rc == 0 || rc == -ENOENT);
	assert_int_equal(fs_pathless_versioned_files(r, &found), 0);
	return c.read_count;
}

static bool was_found(uint64_t ino)
{
	for (size_t pos = 0; pos < found.size; pos += sizeof ino) {
		if (memcmp(found.data + pos, &ino, sizeof ino) == 0) {
			return true;
		}
	}
	return false;
}

static bool finds(const char *path, uint64_t ino)
{
	search(path);
	return was_found(ino);
}

static uint64_t version_count(uint64_t ino)
{
	struct chain chain;
	struct key key;

	assert_int_equal(history_chain_get(fixture_reader(k),
					   key_number(&key, KEY_INODE, ino),
					   &chain),
			 0);
	return chain.count;
}

/* Each of the files gets a version and some events. */
static void given_other_files(const char *prefix, int count)
{
	char name[32];

	for (int round = 0; round < 2; round++) {
		next_minute();
		for (int i = 0; i < count; i++) {
			snprintf(name, sizeof name, "%s%d", prefix, i);
			assert_int_equal(fixture_set(k, FS_ROOT, name, "v"), 0);
			k->time_ns -= 1000000000;
		}
	}
}

static uint64_t cost_of_history(const char *path)
{
	struct counting_reader c;
	struct kv_reader *r = counting_reader_init(&c, fixture_reader(k));
	struct fs_revisions revisions;
	struct fs_version v;

	assert_int_equal(fs_revisions(r, &revisions), 0);
	for (uint64_t n = revisions.oldest; n <= revisions.present;
	     n = v.until + 1) {
		assert_int_equal(fs_version_at(r, path, n, &v), 0);
	}
	return c.read_count;
}

#define FIXTURE_TEST(name) TEST_WITH(name, setup, teardown)

FIXTURE_TEST(the_cost_does_not_depend_on_the_tree)
{
	static const char *const paths[] = {"/kept", "/deleted", "/old", "/new",
					    "/brief"};
	uint64_t inos[COUNT_OF(paths)], costs[COUNT_OF(paths)], history_cost;

	inos[0] = GIVEN_TEXT(k, FS_ROOT, "kept", "1");
	inos[1] = GIVEN_TEXT(k, FS_ROOT, "deleted", "1");
	inos[2] = inos[3] = inos[4] = GIVEN_TEXT(k, FS_ROOT, "old", "1");
	next_minute();
	assert_int_equal(fixture_set(k, FS_ROOT, "kept", "2"), 0);
	assert_int_equal(fixture_unlink(k, FS_ROOT, "deleted"), 0);
	given_renamed(FS_ROOT, "old", FS_ROOT, "brief");
	given_renamed(FS_ROOT, "brief", FS_ROOT, "new");
	given_other_files("few", 2);
	for (size_t i = 0; i < COUNT_OF(paths); i++) {
		costs[i] = search(paths[i]);
	}
	history_cost = cost_of_history("/deleted");

	given_other_files("many", 500);

	for (size_t i = 0; i < COUNT_OF(paths); i++) {
		assert_int_equal(search(paths[i]), costs[i]);
		assert_in_range(costs[i], 1, 40);
		assert_int_equal(found.size, sizeof inos[i]);
		assert_true(was_found(inos[i]));
	}
	assert_int_equal(cost_of_history("/deleted"), history_cost);
}

FIXTURE_TEST(a_path_through_a_brief_directory_is_found)
{
	uint64_t ino = GIVEN_TEXT(k, FS_ROOT, "old", "secret");
	uint64_t outer, inner;

	next_minute();
	outer = GIVEN_DIR(k, FS_ROOT, "a");
	inner = GIVEN_DIR(k, outer, "b");
	given_renamed(FS_ROOT, "old", inner, "key");
	given_renamed(FS_ROOT, "a", FS_ROOT, "c");
	assert_int_equal(fixture_unlink(k, inner, "key"), 0);
	assert_int_equal(fixture_rmdir(k, outer, "b"), 0);
	given_renamed(FS_ROOT, "c", FS_ROOT, "d");
	GIVEN_FILE(k, FS_ROOT, "a");
	GIVEN_FILE(k, FS_ROOT, "c");
	given_other_files("other", 1);

	assert_true(finds("/a", ino));
	assert_true(finds("/c", ino));
	assert_true(finds("/c/b/key", ino));
	assert_false(finds("/other0", ino));
}

FIXTURE_TEST(an_orphan_without_versions_is_found)
{
	uint64_t ino = GIVEN_TEXT(k, FS_ROOT, "key", "secret");

	given_renamed(FS_ROOT, "key", FS_ROOT, "key.old");
	assert_int_equal(fixture_unlink(k, FS_ROOT, "key.old"), 0);
	GIVEN_TEXT(k, FS_ROOT, "key", "harmless");
	given_other_files("other", 3);

	assert_true(finds("/key", ino));
}

/* The first file at /key gets two versions, and outlives that of its name. */
static uint64_t given_dropped_name(void)
{
	uint64_t ino = GIVEN_TEXT(k, FS_ROOT, "key", "1");

	given_limit(FS_HISTORY_VERSIONS, 2);
	next_minute();
	assert_int_equal(fixture_set(k, FS_ROOT, "key", "2"), 0);
	for (int i = 0; i < 3; i++) {
		next_minute();
		GIVEN_TEXT(k, FS_ROOT, "next", "v");
		given_renamed(FS_ROOT, "next", FS_ROOT, "key");
	}
	return ino;
}

FIXTURE_TEST(a_name_that_was_dropped_by_number_is_found)
{
	uint64_t ino = given_dropped_name();

	GIVEN_FILE(k, FS_ROOT, "other");

	assert_true(finds("/key", ino));
	assert_false(finds("/other", ino));
}

FIXTURE_TEST(versions_of_level_4_are_found_without_former_names)
{
	uint64_t ino;

	k->level = FS_LEVEL_HISTORY;
	ino = given_dropped_name();
	k->level = FS_LEVEL_CONDITIONS;
	given_other_files("other", 1);

	assert_true(finds("/other0", ino)); /* it may have had that path */
}

FIXTURE_TEST(a_history_with_gaps_is_searched_whole)
{
	uint64_t ino = given((struct fs_op){.kind = FS_OP_SET,
					    .dir = FS_ROOT,
					    .name = bytes_of_text("key"),
					    .uid = 1000});
	struct fs_op flood = {.kind = FS_OP_SET,
			      .dir = FS_ROOT,
			      .name = bytes_of_text("flood"),
			      .uid = 1000};
	struct fs_revision_reader second;

	given_limit(FS_HISTORY_BYTES, 20000);
	next_minute();
	given_renamed(FS_ROOT, "key", FS_ROOT, "moved");
	for (int i = 0; i < 100; i++) {
		next_minute();
		given(flood);
	}
	next_minute();
	assert_int_equal(fixture_write(k, ino, 0, "v", 0), 0);
	assert_int_equal(fs_revision_reader_init(&second, fixture_reader(k), 2),
			 0);
	assert_true(second.has_gaps);

	assert_true(finds("/key", ino));
	assert_true(search("/moved") > 100);
}

/* --- Staging directories -------------------------------------------------- */

FIXTURE_TEST(a_failed_apply_leaves_no_versions)
{
	uint64_t staging = given((struct fs_op){.kind = FS_OP_STAGE});
	uint64_t ino = GIVEN_TEXT(k, staging, "key", "secret");

	next_minute();
	given_discarded(staging, 0, bytes_of_text("key"));

	assert_int_equal(version_count(ino), 0);
}

FIXTURE_TEST(only_the_copy_of_a_kept_file_leaves_no_versions)
{
	uint64_t app = GIVEN_DIR(k, FS_ROOT, "app");
	uint64_t file = GIVEN_TEXT(k, app, "key", "same");
	uint64_t staging = given((struct fs_op){.kind = FS_OP_STAGE});
	uint64_t copy = GIVEN_TEXT(k, staging, "key", "same");
	uint64_t links_dir = given((struct fs_op){.kind = FS_OP_STAGE});
	char memory[FS_KEEP_NAME_BYTES];
	struct bytes name = fs_keep_name(memory, copy);

	given((struct fs_op){.kind = FS_OP_LINK,
			     .ino = file,
			     .dir = links_dir,
			     .name = name});
	given((struct fs_op){.kind = FS_OP_LINK,
			     .ino = file,
			     .dir = links_dir,
			     .name = bytes_of_text("last")});
	assert_int_equal(fs_keep_claim(fixture_reader(k), file, copy, &found),
			 0);
	given((struct fs_op){.kind = FS_OP_REPLACE,
			     .dir = app,
			     .staging_dir = staging,
			     .links_dir = links_dir,
			     .claims = buffer_bytes(&found)});
	assert_int_equal(fixture_unlink(k, app, "key"), 0);
	given_discarded(staging, app, bytes_of_text("key"));
	given_discarded(links_dir, 0, name);
	given_discarded(links_dir, 0, bytes_of_text("last"));

	assert_int_equal(fixture_attr(k, file).nlink, 0);
	assert_int_equal(version_count(file), 1);
	assert_int_equal(version_count(copy), 0);
}

FIXTURE_TEST(old_content_is_found_after_its_name_has_expired)
{
	uint64_t app = GIVEN_DIR(k, FS_ROOT, "app");
	uint64_t ino = GIVEN_TEXT(k, app, "key", "secret");
	uint64_t staging = given((struct fs_op){.kind = FS_OP_STAGE});

	GIVEN_TEXT(k, staging, "key", "new");
	given((struct fs_op){
		.kind = FS_OP_REPLACE, .dir = app, .staging_dir = staging});
	k->time_ns += 31ULL * 86400 * 1000000000;
	given_discarded(staging, app, bytes_of_text("key"));
	given((struct fs_op){.kind = FS_OP_EXPIRE, .oldest_revision = 3});

	assert_int_equal(version_count(ino), 1);
	assert_true(finds("/app/key", ino));
}

/* --- Random changes ------------------------------------------------------- */

static bool assert_found(void *, struct bytes key, struct bytes value)
{
	uint64_t ino = get_be64(key.data + HISTORY_TABLE_BYTES + 1);
	struct buffer body = {};
	struct inode old = {};
	struct version version;

	assert_int_equal(history_record_decode(value, &version, sizeof version,
					       &body),
			 0);
	if (body.size > 0) {
		assert_int_equal(inode_of_head(buffer_bytes(&body), &old), 0);
		assert_true(S_ISDIR(old.attr.mode) || was_found(ino));
	}
	buffer_deinit(&body);
	return true;
}

FIXTURE_TEST(every_version_is_found_below_the_root)
{
	struct bytes versions = bytes_of_text("hvi");
	struct treegen g;

	given_limit(FS_HISTORY_VERSIONS, 2);
	treegen_init(&g, 1, 100);
	for (int i = 1; i <= 6000; i++) {
		struct fs_op op = treegen_next(&g);

		fixture_apply(k, &op);
		treegen_learn(&g, &op, &k->result);
		if (i % 200 == 0) {
			search("/");
			assert_int_equal(kv_scan(fixture_reader(k), versions,
						 versions, assert_found,
						 nullptr),
					 0);
		}
	}
	treegen_deinit(&g);
}

/* Return whether the only file below /d counts as old content. */
static bool is_retired(void)
{
	struct buffer inos = {};
	bool has_retired = false;

	assert_int_equal(fs_versioned_files(fixture_reader(k), "/d", &inos,
					    &has_retired),
			 0);
	buffer_deinit(&inos);
	return has_retired;
}

TEST(old_content_is_recognized_at_any_depth)
{
	struct fs_op replace = {FS_OP_REPLACE, .dir = FS_ROOT};
	uint64_t dir = FS_ROOT;

	fixture_open(k);
	k->batch_size = 1024;
	for (int i = 0; i <= STAGING_DEPTH_MAX; i++) {
		dir = GIVEN_DIR(k, dir, "d");
	}
	k->level = FS_LEVEL_CONDITIONS;
	GIVEN_TEXT(k, dir, "key", "secret");
	assert_int_equal(fixture_apply(k, &(struct fs_op){.kind = FS_OP_STAGE}),
			 0);
	replace.staging_dir = k->result.attr.ino;
	assert_false(is_retired());

	assert_int_equal(fixture_apply(k, &replace), 0);

	assert_true(is_retired());
	assert_int_equal(find("/d/..", &(struct buffer){}), -EINVAL);
	fixture_close(k);
}
