/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a claimed file keeps its inode over a REPLACE exactly if it is still
 * as it was claimed. Otherwise its copy takes its place. */
#include <errno.h>
#include <stddef.h>
#include <string.h>
#include <sys/stat.h>

#include "fs/tree/history/revision_reader.h"
#include "fs/tree/journal/journal.h"
#include "fs/tree/lock/lock.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

/* /app and the staging directory both have top and sub/deep. Both are
 * claimed. */
static struct tree_fixture k;
static uint64_t app, sub, top, deep;
static uint64_t staging, new_sub, new_top, new_deep, links_dir;
static struct buffer claims;

static uint64_t given(struct fs_op op)
{
	assert_int_equal(fixture_apply(&k, &op), 0);
	return k.result.attr.ino;
}

static void given_claim(uint64_t file, uint64_t copy)
{
	char name[FS_KEEP_NAME_BYTES];

	given((struct fs_op){.kind = FS_OP_LINK,
			     .ino = file,
			     .dir = links_dir,
			     .name = fs_keep_name(name, copy)});
	assert_int_equal(fs_keep_claim(fixture_reader(&k), file, copy, &claims),
			 0);
}

static int setup(void **)
{
	fixture_open(&k);
	k.level = FS_LEVEL_CONDITIONS;
	given((struct fs_op){.kind = FS_OP_BACKFILL});
	app = GIVEN_DIR(&k, FS_ROOT, "app");
	top = GIVEN_TEXT(&k, app, "top", "same");
	sub = GIVEN_DIR(&k, app, "sub");
	deep = GIVEN_TEXT(&k, sub, "deep", "same");
	staging = given((struct fs_op){.kind = FS_OP_STAGE});
	new_top = GIVEN_TEXT(&k, staging, "top", "same");
	new_sub = GIVEN_DIR(&k, staging, "sub");
	new_deep = GIVEN_TEXT(&k, new_sub, "deep", "same");
	links_dir = given((struct fs_op){.kind = FS_OP_STAGE});
	given_claim(top, new_top);
	given_claim(deep, new_deep);
	return 0;
}

static int teardown(void **)
{
	assert_sound(&k);
	fixture_close(&k);
	buffer_deinit(&claims);
	return 0;
}

static struct fs_op replacement(uint32_t flags)
{
	return (struct fs_op){.kind = FS_OP_REPLACE,
			      .flags = flags,
			      .dir = app,
			      .staging_dir = staging,
			      .links_dir = links_dir,
			      .claims = buffer_bytes(&claims)};
}

static int replace(void)
{
	struct fs_op op = replacement(0);

	return fixture_apply(&k, &op);
}

static void assert_only_top_is_kept(void)
{
	assert_int_equal(replace(), 0);
	assert_int_equal(fixture_lookup(&k, app, "top"), top);
	assert_int_equal(fixture_lookup(&k, new_sub, "deep"), new_deep);
	assert_content(&k, new_deep, "same");
}

#define FIXTURE_TEST(name) TEST_WITH(name, setup, teardown)

FIXTURE_TEST(unchanged_files_stay_at_any_depth)
{
	assert_int_equal(replace(), 0);
	assert_int_equal(fixture_lookup(&k, app, "top"), top);
	assert_int_equal(fixture_lookup(&k, app, "sub"), new_sub);
	assert_int_equal(fixture_lookup(&k, new_sub, "deep"), deep);
	/* A program that still uses the old directory finds the same locks. */
	assert_int_equal(fixture_lookup(&k, sub, "deep"), deep);
	assert_int_equal(fixture_attr(&k, deep).nlink, 2);
}

FIXTURE_TEST(a_merge_keeps_the_file_too)
{
	assert_int_equal(fixture_unlink(&k, new_sub, "deep"), 0);
	assert_int_equal(fixture_rmdir(&k, staging, "sub"), 0);
	given(replacement(FS_MERGE));
	assert_int_equal(fixture_lookup(&k, app, "top"), top);
	assert_int_equal(fixture_lookup(&k, app, "sub"), sub);
}

FIXTURE_TEST(a_kept_file_has_no_event_and_stays_in_the_history)
{
	struct kv_reader *r = fixture_reader(&k);
	struct fs_journal_span before, after;
	struct fs_revisions revisions;
	struct fs_version version;

	assert_int_equal(fs_journal_span(r, &before), 0);
	assert_int_equal(fs_revisions(r, &revisions), 0);
	assert_int_equal(replace(), 0);
	r = fixture_reader(&k);
	assert_int_equal(fs_journal_span(r, &after), 0);
	assert_int_equal(after.next - before.next,
			 2); /* sub, and /app itself */
	assert_int_equal(fs_version_at(r, "/app/sub/deep", revisions.present,
				       &version),
			 0);
	assert_int_equal(version.attr.ino, deep);
}

FIXTURE_TEST(a_write_has_its_event_after_many_replacements)
{
	struct fs_journal_span before, after;

	for (int i = 0; i < LIMIT_JOURNAL_NAMES; i++) {
		assert_int_equal(replace(), 0);
		buffer_reset(&claims);
		staging = given((struct fs_op){.kind = FS_OP_STAGE});
		links_dir = given((struct fs_op){.kind = FS_OP_STAGE});
		new_sub = GIVEN_DIR(&k, staging, "sub");
		given_claim(deep, GIVEN_TEXT(&k, new_sub, "deep", "same"));
	}
	assert_int_equal(fs_journal_span(fixture_reader(&k), &before), 0);
	assert_int_equal(fixture_write(&k, deep, 0, "else", 0), 0);
	assert_int_equal(fs_journal_span(fixture_reader(&k), &after), 0);
	assert_int_equal(after.next - before.next, 1);
}

FIXTURE_TEST(a_file_that_was_written_is_replaced)
{
	assert_int_equal(fixture_write(&k, deep, 0, "else", 0), 0);
	assert_only_top_is_kept();
}

FIXTURE_TEST(a_file_with_another_mode_is_replaced)
{
	given((struct fs_op){.kind = FS_OP_SETATTR,
			     .ino = deep,
			     .valid = FS_SET_MODE,
			     .mode = 0666});
	assert_only_top_is_kept();
}

FIXTURE_TEST(a_file_with_another_owner_is_replaced)
{
	given((struct fs_op){.kind = FS_OP_SETATTR,
			     .ino = deep,
			     .valid = FS_SET_UID,
			     .uid = 77});
	assert_only_top_is_kept();
}

FIXTURE_TEST(a_file_with_another_attribute_is_replaced)
{
	given((struct fs_op){.kind = FS_OP_SETXATTR,
			     .ino = deep,
			     .name = bytes_of_text("user.a")});
	assert_only_top_is_kept();
}

FIXTURE_TEST(a_file_that_was_removed_is_replaced)
{
	assert_int_equal(fixture_unlink(&k, sub, "deep"), 0);
	GIVEN_TEXT(&k, sub, "deep", "same");
	assert_only_top_is_kept();
}

FIXTURE_TEST(a_file_whose_directory_has_left_is_replaced)
{
	assert_int_equal(fixture_rename(&k, app, "sub", FS_ROOT, "sub", 0), 0);
	assert_only_top_is_kept();
}

FIXTURE_TEST(claims_that_mean_nothing_are_ignored)
{
	const uint64_t copies[] = {0, FS_ROOT, top, sub, new_top, UINT64_MAX};

	claims.size = FS_CLAIM_BYTES;
	for (size_t i = 0; i < COUNT_OF(copies); i++) {
		assert_int_equal(fs_keep_claim(fixture_reader(&k), top,
					       copies[i], &claims),
				 0);
	}
	assert_only_top_is_kept();
}

FIXTURE_TEST(malformed_claims_are_refused)
{
	const size_t too_many = 1025 * (size_t)FS_CLAIM_BYTES;
	struct fs_op op = replacement(0);

	op.claims.size--;
	assert_int_equal(fixture_apply(&k, &op), EINVAL);
	op = replacement(0);
	op.links_dir = staging;
	assert_int_equal(fixture_apply(&k, &op), EINVAL);
	op.links_dir = app;
	assert_int_equal(fixture_apply(&k, &op), ECANCELED);
	given((struct fs_op){.kind = FS_OP_DISCARD, .staging_dir = links_dir});
	assert_int_equal(replace(), ECANCELED);
	buffer_reset(&claims);
	memset(buffer_reserve(&claims, too_many), 0, too_many);
	buffer_grow(&claims, too_many);
	assert_int_equal(replace(), EINVAL);
}

FIXTURE_TEST(a_failed_read_is_never_taken_for_a_change)
{
	struct fs_op op = replacement(0);
	unsigned nth = 1;

	while (fixture_apply_failing(&k, &op, nth) != 0) {
		nth++;
	}
	assert_int_equal(replace(), 0);
	assert_true(nth > k.gets);
}
