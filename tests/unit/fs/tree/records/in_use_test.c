/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the usage scan names each inode about which the leader's gc() asks,
 * and only for as long as it is deleted or staged. */
#include <stddef.h>

#include "fs/tree/records/in_use.h"
#include "tests/lib/fakes/failing_batch.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

/* The inodes are /app (2), /app/sub (3), /app/sub/deep (4) and /app/file (5).
 * The node holds these and the root. */
enum { APP = 2, SUB, DEEP, FILE_IN_APP, STAGED };

static struct tree_fixture k;
static struct buffer named;

static int setup(void **)
{
	fixture_open(&k);
	k.level = FS_LEVEL_HISTORY;
	assert_int_equal(
		fixture_apply(&k, &(struct fs_op){.kind = FS_OP_BACKFILL}), 0);
	assert_int_equal(GIVEN_DIR(&k, FS_ROOT, "app"), APP);
	assert_int_equal(GIVEN_DIR(&k, APP, "sub"), SUB);
	assert_int_equal(GIVEN_DIR(&k, SUB, "deep"), DEEP);
	assert_int_equal(GIVEN_FILE(&k, APP, "file"), FILE_IN_APP);
	return 0;
}

static int teardown(void **)
{
	fixture_close(&k);
	buffer_deinit(&named);
	return 0;
}

static bool on_deleted(struct kv_usage_scan *, uint64_t id, uint64_t index)
{
	assert_int_equal(index, k.index);
	buffer_printf(&named, "deleted%u ", (unsigned)id);
	return true;
}

static void on_staged(struct kv_usage_scan *, uint64_t id)
{
	buffer_printf(&named, "staged%u ", (unsigned)id);
}

static void on_staged_if(struct kv_usage_scan *c,
			 enum kv_staging (*classify)(struct kv_reader *r,
						     uint64_t id))
{
	for (unsigned id = FS_ROOT; id < FILE_IN_APP; id++) {
		enum kv_staging found = classify(c->reader, id);

		assert_int_not_equal(found, KV_NEVER_STAGED);
		if (found == KV_STAGED) {
			buffer_printf(&named, "below%u ", id);
		}
	}
	assert_int_equal(classify(c->reader, FILE_IN_APP), KV_NEVER_STAGED);
	assert_int_equal(classify(c->reader, 999), KV_NOT_STAGED);
}

static const char *usage_scan(void)
{
	struct kv_usage_scan c = {.deleted = on_deleted,
				  .staged = on_staged,
				  .staged_if = on_staged_if};

	fixture_commit(&k);
	c.reader = fixture_reader(&k);
	buffer_reset(&named);
	assert_true(k.machine.usage_scan(k.machine.context, &c));
	return buffer_text(&named);
}

static void apply(enum fs_op_kind kind, uint64_t dir, uint64_t source)
{
	struct fs_op op = {.kind = kind, .dir = dir, .staging_dir = source};

	assert_int_equal(fixture_apply(&k, &op), 0);
}

#define FIXTURE_TEST(name) TEST_WITH(name, setup, teardown)

FIXTURE_TEST(an_orphan_is_named_with_the_index_of_its_deletion)
{
	assert_string_equal(usage_scan(), "");
	assert_int_equal(fixture_unlink(&k, APP, "file"), 0);
	assert_string_equal(usage_scan(), "deleted5 ");
}

FIXTURE_TEST(a_staging_directory_is_named_with_what_depends_on_it)
{
	apply(FS_OP_STAGE, 0, 0);
	assert_string_equal(usage_scan(), "staged6 ");
	apply(FS_OP_REPLACE, APP, STAGED);
	assert_string_equal(usage_scan(), "staged6 staged2 below3 below4 ");
	apply(FS_OP_DISCARD, APP, STAGED);
	assert_string_equal(usage_scan(), "staged6 below3 below4 ");
	assert_int_equal(fixture_rename(&k, SUB, "deep", APP, "deep", 0), 0);
	assert_string_equal(usage_scan(), "staged6 below3 ");
}

/* The leader would free whatever an incomplete report leaves out. */
FIXTURE_TEST(a_scan_that_cannot_read_gives_no_report)
{
	struct failing_batch f;
	struct kv_usage_scan c = {&f.batch.reader, on_deleted, on_staged,
				  on_staged_if};

	assert_int_equal(fixture_unlink(&k, APP, "file"), 0);
	failing_batch_init_reader(&f, fixture_reader(&k));
	assert_true(k.machine.usage_scan(k.machine.context, &c));
	assert_true(f.calls > 0);
	for (f.nth = f.calls; f.nth > 0; f.nth--) {
		f.calls = 0;
		assert_false(k.machine.usage_scan(k.machine.context, &c));
	}
}
