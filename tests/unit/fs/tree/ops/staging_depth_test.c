/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: from level 5 on, a discarded staging directory is freed however deep
 * it is, in steps whose cost does not grow with the depth. */
#include <errno.h>
#include <stddef.h>
#include <stdio.h>

#include "fs/tree/lock/lock.h"
#include "fs/tree/ops/staging.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_gc.h"

static uint64_t given_staging(struct tree_fixture *k)
{
	k->level = FS_LEVEL_CONDITIONS;
	k->batch_size = 256;
	assert_int_equal(fixture_apply(k, &(struct fs_op){.kind = FS_OP_STAGE}),
			 0);
	return k->result.attr.ino;
}

/* Return the deepest directory. They are made without a journal, which would
 * look for the path of each. */
static uint64_t given_nested(struct tree_fixture *k, uint64_t dir,
			     unsigned depth)
{
	k->level = FS_LEVEL_POSIX;
	while (depth-- > 0) {
		dir = GIVEN_DIR(k, dir, "d");
	}
	k->level = FS_LEVEL_CONDITIONS;
	return dir;
}

static void when_all_is_collected(struct tree_fixture *k, struct tree_gc *gc)
{
	for (int i = 0; i < 20; i++) {
		k->time_ns += 60000000000;
		if (tree_gc_run(k, gc) == 0) {
			return;
		}
		assert_in_range(gc->gets_max, 0, STAGING_DEPTH_MAX);
	}
	fail_msg("the garbage collection does not end");
}

TREE_TEST(a_directory_of_any_depth_is_freed)
{
	struct tree_fixture *k = *state;
	uint64_t top = given_staging(k);

	GIVEN_TEXT(k, given_nested(k, top, STAGING_DEPTH_MAX + 100), "f", "v");
	when_all_is_collected(k, &(struct tree_gc){});
	assert_int_equal(fixture_keys(k, 'i'), 1);
}

TREE_TEST(a_deep_directory_that_is_open_stays_whole)
{
	struct tree_fixture *k = *state;
	uint64_t top = given_staging(k);
	struct tree_gc gc = {.held_ino = given_nested(k, top, 200)};

	GIVEN_FILE(k, given_nested(k, gc.held_ino, 100), "f");
	when_all_is_collected(k, &gc);
	assert_int_equal(fixture_keys(k, 'i'), 2 + 200 - 191 + 101);
	gc.held_ino = 0;
	when_all_is_collected(k, &gc);
	assert_int_equal(fixture_keys(k, 'i'), 1);
}

TREE_TEST(a_name_in_the_way_only_delays_it)
{
	struct tree_fixture *k = *state;
	uint64_t top = given_staging(k);
	uint64_t lifted = given_nested(k, top, STAGING_LIFT_DEPTH);
	char name[24];

	snprintf(name, sizeof name, "%lu", lifted);
	GIVEN_FILE(k, top, name);
	when_all_is_collected(k, &(struct tree_gc){});
	assert_int_equal(fixture_keys(k, 'i'), 1);
}

TREE_TEST(nothing_is_lifted_out_of_the_tree)
{
	struct tree_fixture *k = *state;
	uint64_t top = given_staging(k);

	GIVEN_DIR(k, FS_ROOT, "d");
	assert_int_equal(fixture_rename(k, FS_ROOT, "d", top, "d",
					FS_DISCARDED),
			 ECANCELED);
}

TREE_TEST(too_deep_to_tell_is_not_taken_for_elsewhere)
{
	struct tree_fixture *k = *state;
	uint64_t top = given_staging(k);
	uint64_t dir = given_nested(k, top, STAGING_DEPTH_MAX + 1);
	struct buffer path = {};
	uint64_t twin;

	assert_int_equal(fs_find_twin(fixture_reader(k),
				      (struct fs_dir_pair){top, FS_ROOT}, dir,
				      bytes_of_text("f"), &path, &twin),
			 -ELOOP);
}
