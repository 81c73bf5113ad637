/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a staging directory replaces the content of a directory whole or not
 * at all, and is removed once nobody uses it. */
#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/stat.h>

#include "fs/tree/cache_key.h"
#include "fs/tree/history/revision_reader.h"
#include "fs/tree/journal/journal.h"
#include "fs/tree/ops/staging.h"
#include "fs/tree/records/key.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

/* /app has both, gone and sub/deep. The staging directory has both and
 * added/. */
static struct tree_fixture k;
static uint64_t app, sub, staging, old_both, new_both;

static uint64_t held_ino;
static uint64_t reported;	/* the index of all reports; 0: the newest */
static struct buffer proposals; /* each is an 8-byte size and the data */

static uint64_t given_staging(void)
{
	struct fs_op op = {.kind = FS_OP_STAGE, .mode = 0700, .uid = 7};

	assert_int_equal(fixture_apply(&k, &op), 0);
	return k.result.attr.ino;
}

static void given_files(uint64_t dir, int count)
{
	char name[16];

	k.batch_size = 256;
	for (int i = 0; i < count; i++) {
		snprintf(name, sizeof name, "%d", i);
		GIVEN_FILE(&k, dir, name);
	}
}

static int setup(void **)
{
	fixture_open(&k);
	k.level = FS_LEVEL_HISTORY;
	assert_int_equal(
		fixture_apply(&k, &(struct fs_op){.kind = FS_OP_BACKFILL}), 0);
	held_ino = 0;
	reported = 0;
	app = GIVEN_DIR(&k, FS_ROOT, "app");
	old_both = GIVEN_TEXT(&k, app, "both", "old");
	GIVEN_TEXT(&k, app, "gone", "old");
	sub = GIVEN_DIR(&k, app, "sub");
	GIVEN_TEXT(&k, sub, "deep", "old");
	staging = given_staging();
	new_both = GIVEN_TEXT(&k, staging, "both", "newer");
	GIVEN_DIR(&k, staging, "added");
	return 0;
}

static int teardown(void **)
{
	assert_sound(&k);
	fixture_close(&k);
	return 0;
}

static int replace(uint64_t dir, uint64_t source, uint32_t flags)
{
	struct fs_op op = {.kind = FS_OP_REPLACE,
			   .dir = dir,
			   .staging_dir = source,
			   .flags = flags};

	return fixture_apply(&k, &op);
}

static int discard(uint64_t target)
{
	struct fs_op op = {
		.kind = FS_OP_DISCARD, .dir = target, .staging_dir = staging};

	return fixture_apply(&k, &op);
}

static bool is_held(const struct kv_gc *, uint64_t id)
{
	return id == held_ino;
}

static void collect(const struct kv_gc *, struct bytes operation)
{
	put_le64(buffer_reserve(&proposals, 8), operation.size);
	buffer_grow(&proposals, 8);
	buffer_append_bytes(&proposals, operation);
}

static void propose_after(uint64_t seconds)
{
	struct kv_gc t = {.now_ns = k.time_ns + seconds * 1000000000,
			  .applied_everywhere =
				  reported != 0 ? reported : k.index,
			  .held = is_held,
			  .propose = collect};

	fixture_commit(&k);
	t.reader = fixture_reader(&k);
	staging_gc(&t);
}

/* Return how many there were. */
static size_t apply_proposals(void)
{
	size_t count = 0;

	for (size_t pos = 0; pos < proposals.size; count++) {
		size_t size = get_le64(proposals.data + pos);

		fixture_apply_bytes(&k,
				    bytes_of(proposals.data + pos + 8, size));
		pos += 8 + size;
	}
	buffer_deinit(&proposals);
	return count;
}

static size_t gc_after(uint64_t seconds)
{
	propose_after(seconds);
	return apply_proposals();
}

static uint64_t end_of_app(void)
{
	uint64_t end;

	assert_int_equal(fs_dir_end(fixture_reader(&k), app, &end), 0);
	return end;
}

static bool add_name(void *context, const struct fs_dirent *entry)
{
	buffer_append_bytes(context, entry->name);
	buffer_printf(context, " ");
	return true;
}

/* If expected is nullptr, the names are gone. */
static void assert_listing(uint64_t end, const char *expected)
{
	struct kv_reader *r = fixture_reader(&k);
	struct buffer names = {};
	uint64_t source;

	assert_int_equal(fs_listing_source(r, app, end, &source), 0);
	if (expected == nullptr) {
		assert_int_equal(source, 0);
		return;
	}
	assert_int_equal(fs_readdir(r, source, 0, end, add_name, &names), 0);
	assert_string_equal(buffer_text(&names), expected);
	buffer_deinit(&names);
}

#define FIXTURE_TEST(name) TEST_WITH(name, setup, teardown)

FIXTURE_TEST(the_target_keeps_its_inode_and_gets_all_names)
{
	uint32_t mode = fixture_attr(&k, app).mode;

	assert_sound(&k);
	assert_int_equal(replace(app, staging, 0), 0);
	assert_int_equal(fixture_lookup(&k, FS_ROOT, "app"), app);
	assert_int_equal(fixture_attr(&k, app).mode, mode);
	assert_int_equal(fixture_lookup(&k, app, "both"), new_both);
	assert_listing(end_of_app(), "both added ");
	assert_content(&k, old_both, "old");
	assert_int_equal(replace(app, staging, 0), ECANCELED);
}

FIXTURE_TEST(rights_are_exchanged_on_request)
{
	struct fs_op op = {.kind = FS_OP_SETXATTR,
			   .ino = staging,
			   .name = bytes_of_text("user.a")};

	assert_int_equal(fixture_apply(&k, &op), 0);
	assert_int_equal(replace(app, staging, FS_RIGHTS), 0);
	assert_int_equal(fixture_attr(&k, app).mode, S_IFDIR | 0700);
	assert_int_equal(fixture_attr(&k, app).uid, 7);
	assert_int_equal(fs_getxattr(fixture_reader(&k), app, op.name, nullptr),
			 0);
}

FIXTURE_TEST(a_listing_ends_with_the_content_that_it_began_with)
{
	uint64_t first = end_of_app();
	uint64_t second;

	assert_int_equal(replace(app, staging, 0), 0);
	second = end_of_app();
	assert_int_equal(replace(app, given_staging(), 0), 0);
	assert_listing(first, "both gone sub ");
	assert_listing(second, "both added ");
	assert_listing(end_of_app(), "");
	held_ino = app;
	assert_int_equal(gc_after(30), 0);
	assert_int_equal(gc_after(60), 2);
	assert_listing(first, nullptr);
	assert_int_equal(fixture_rmdir(&k, FS_ROOT, "app"), 0);
	assert_int_equal(fixture_purge(&k, app), 0);
	assert_int_equal(fixture_keys(&k, KEY_BOUNDARY), 0);
}

FIXTURE_TEST(a_merge_leaves_other_names_and_directories_alone)
{
	uint64_t other = given_staging();

	assert_int_equal(replace(app, staging, FS_MERGE), 0);
	assert_listing(end_of_app(), "both gone sub added ");
	assert_int_equal(fixture_lookup(&k, app, "both"), new_both);
	GIVEN_FILE(&k, other, "sub");
	assert_int_equal(replace(app, other, FS_MERGE), EEXIST);
}

static void assert_event(uint64_t number, enum fs_event_kind kind,
			 const char *path, uint64_t replaced)
{
	struct buffer memory = {};
	struct fs_event event;

	assert_int_equal(
		fs_journal_get(fixture_reader(&k), number, &memory, &event), 0);
	assert_int_equal(event.kind, kind);
	assert_true(bytes_equal(event.path, bytes_of_text(path)));
	assert_int_equal(event.replaced, replaced);
	buffer_deinit(&memory);
}

static void replace_and_sweep(void)
{
	assert_int_equal(replace(app, staging, 0), 0);
	assert_int_equal(discard(app), 0);
	assert_int_equal(gc_after(0), 5);
	assert_int_equal(fixture_purge(&k, old_both), 0);
}

FIXTURE_TEST(the_journal_has_only_the_exchange)
{
	struct fs_journal_span span;

	replace_and_sweep();
	assert_event(4, FS_EVENT_CREATE, "/app/sub/deep", 0);
	assert_event(5, FS_EVENT_DELETE, "/app/gone", 0);
	assert_event(6, FS_EVENT_DELETE, "/app/sub", 0);
	assert_event(7, FS_EVENT_CREATE, "/app/both", old_both);
	assert_event(8, FS_EVENT_CREATE, "/app/added", 0);
	assert_event(9, FS_EVENT_REPLACE, "/app", 0);
	assert_int_equal(fs_journal_span(fixture_reader(&k), &span), 0);
	assert_int_equal(span.next, 10);
}

FIXTURE_TEST(the_history_has_the_tree_just_before_it)
{
	struct fs_revisions before;
	struct fs_revision_reader old_tree;
	struct fs_attr attr;

	assert_int_equal(fs_revisions(fixture_reader(&k), &before), 0);
	replace_and_sweep();
	assert_int_equal(fs_revision_reader_init(&old_tree, fixture_reader(&k),
						 before.present),
			 0);
	assert_int_equal(fs_resolve(&old_tree.reader, "/app/both", &attr), 0);
	assert_int_equal(attr.ino, old_both);
	assert_int_equal(fs_resolve(&old_tree.reader, "/app/sub/deep", &attr),
			 0);
	assert_int_equal(fs_resolve(&old_tree.reader, "/app/added", &attr),
			 -ENOENT);
}

FIXTURE_TEST(an_unfit_pair_is_refused)
{
	assert_int_equal(replace(app, sub, 0), ECANCELED);
	assert_int_equal(replace(staging, staging, 0), ENOENT);
	assert_int_equal(replace(old_both, staging, 0), ENOTDIR);
	GIVEN_FILE(&k, staging, ".raftfs");
	assert_int_equal(replace(FS_ROOT, staging, 0), EPERM);
	assert_int_equal(replace(app, staging, 0), 0);
	assert_int_equal(replace(sub, given_staging(), 0), ENOENT);
}

FIXTURE_TEST(entries_and_gc_are_bounded)
{
	given_files(app, 1022);
	assert_int_equal(replace(app, staging, 0), E2BIG);
	assert_int_equal(fixture_unlink(&k, app, "gone"), 0);
	assert_int_equal(replace(app, staging, 0), 0);
	assert_int_equal(discard(app), 0);
	assert_int_equal(gc_after(0), 1024);
}

FIXTURE_TEST(an_abandoned_directory_replaces_nothing_and_is_removed)
{
	assert_int_equal(gc_after(0), 0);
	held_ino = staging;
	assert_int_equal(gc_after(3600), 0);
	held_ino = 0;
	assert_int_equal(gc_after(10), 1);
	assert_int_equal(replace(app, staging, 0), ECANCELED);
	assert_int_equal(gc_after(0), 3);
	assert_int_equal(fixture_keys(&k, KEY_STAGING), 0);
	assert_int_equal(fixture_usage(&k).inodes_used, 6);
	assert_int_equal(fixture_usage(&k).bytes_used, 9);
}

FIXTURE_TEST(an_open_subdirectory_stays_whole)
{
	assert_int_equal(replace(app, staging, 0), 0);
	assert_int_equal(discard(0), ECANCELED);
	assert_int_equal(discard(app), 0);
	held_ino = sub;
	assert_int_equal(gc_after(0), 2);
	assert_int_equal(gc_after(3600), 0);
	assert_true(fixture_lookup(&k, sub, "deep") > 0);
	held_ino = 0;
	assert_int_equal(gc_after(0), 3);
	assert_int_equal(fixture_usage(&k).inodes_used, 4);
}

FIXTURE_TEST(a_subdirectory_waits_for_the_reports_of_all_nodes)
{
	assert_int_equal(replace(app, staging, 0), 0);
	reported = k.index - 1;
	assert_int_equal(discard(app), 0);
	assert_int_equal(gc_after(3600), 2);
	assert_true(fixture_lookup(&k, sub, "deep") > 0);
	reported++;
	assert_int_equal(gc_after(0), 3);
}

FIXTURE_TEST(what_was_moved_back_into_the_tree_is_spared)
{
	uint64_t inner = GIVEN_DIR(&k, sub, "inner");
	uint64_t file = GIVEN_FILE(&k, inner, "file");

	assert_int_equal(replace(app, staging, 0), 0);
	assert_int_equal(fixture_rename(&k, app, "added", sub, "added", 0), 0);
	assert_int_equal(discard(app), 0);
	propose_after(0);
	assert_int_equal(fixture_rename(&k, sub, "inner", app, "inner", 0), 0);
	apply_proposals();
	assert_int_equal(fixture_lookup(&k, inner, "file"), file);
}

FIXTURE_TEST(a_replacement_revokes_all_names_of_the_target)
{
	struct fs_op op = {
		.kind = FS_OP_REPLACE, .dir = app, .flags = FS_RIGHTS};
	struct kv_cache_keys s = fs_cache_keys_of_op(&op);

	assert_int_equal(s.count, 4);
	assert_int_equal(s.at[0], app);
	assert_int_equal(s.at[1], fs_cache_key_of_names(app));
	assert_int_equal(s.at[3], fs_cache_key_of_rights(app));
}

FIXTURE_TEST(the_check_finds_a_directory_without_its_record)
{
	struct buffer problem = {};
	struct staging h;
	struct key key;

	given_files(app, 1); /* leaves a batch open */
	assert_int_equal(staging_get(fixture_reader(&k), staging, &h), 0);
	kv_remove(k.batch, key_number(&key, KEY_STAGING, staging));
	assert_int_equal(fs_check(&k.batch->reader, &problem), -EUCLEAN);
	staging_put(k.batch, &h);
	buffer_deinit(&problem);
}
