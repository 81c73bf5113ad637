/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: from level 5 on, further hard links and the keys of sparse files
 * count against the limits. An upgraded tree keeps the room that it had. */
#include <errno.h>
#include <stddef.h>
#include <stdio.h>

#include "fs/tree/records/counters.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_gc.h"

constexpr uint64_t MIB = 1ULL << 20;

static void given_level_5(struct tree_fixture *k)
{
	k->level = FS_LEVEL_CONDITIONS;
	assert_int_equal(fixture_apply(k, &(struct fs_op){.kind = FS_OP_COUNT}),
			 0);
}

static int link_as(struct tree_fixture *k, uint64_t ino, unsigned number)
{
	char name[16];

	snprintf(name, sizeof name, "l%u", number);
	return fixture_link(k, ino, FS_ROOT, name);
}

TREE_TEST(each_further_link_counts_as_an_inode)
{
	struct tree_fixture *k = *state;
	uint64_t ino = GIVEN_FILE(k, FS_ROOT, "f");

	given_level_5(k);
	fixture_limits(k, MIB, MIB, 4);
	assert_int_equal(link_as(k, ino, 1), 0);
	assert_int_equal(link_as(k, ino, 2), 0);
	assert_int_equal(link_as(k, ino, 3), ENOSPC);
	assert_int_equal(fixture_create(k, FS_ROOT, "g", 0), ENOSPC);
	assert_int_equal(fixture_rename(k, FS_ROOT, "l1", FS_ROOT, "m", 0), 0);

	assert_int_equal(fixture_unlink(k, FS_ROOT, "f"), 0);
	GIVEN_FILE(k, FS_ROOT, "g");
	assert_int_equal(fixture_rename(k, FS_ROOT, "g", FS_ROOT, "m", 0), 0);
	assert_int_equal(fixture_usage(k).inodes_used, 3);
}

TREE_TEST(links_are_free_at_level_4)
{
	struct tree_fixture *k = *state;
	uint64_t ino = GIVEN_FILE(k, FS_ROOT, "f");

	k->level = FS_LEVEL_HISTORY;
	fixture_limits(k, MIB, MIB, 2);
	assert_int_equal(link_as(k, ino, 1), 0);
	assert_int_equal(fixture_write(k, ino, 8 * MIB, "x", 0), 0);
	assert_int_equal(fixture_usage(k).inodes_used, 2);
	assert_int_equal(fixture_usage(k).bytes_used, 1);
}

TREE_TEST(a_chunk_counts_as_at_least_4_kib)
{
	struct tree_fixture *k = *state;
	uint64_t ino = GIVEN_FILE(k, FS_ROOT, "f");
	uint64_t n = 0;

	given_level_5(k);
	fixture_limits(k, MIB, MIB, 16);
	while (fixture_write(k, ino, n * 8 * MIB + 32768, "x", 0) == 0) {
		n++;
	}
	assert_int_equal(k->result.error, ENOSPC);
	assert_int_equal(n, 256);
	assert_sound(k);

	assert_int_equal(fixture_truncate(k, ino, 16 * MIB), 0);
	assert_int_equal(fixture_usage(k).bytes_used, 8192);
	assert_int_equal(fixture_fill(k, ino, 0, 5000, 'a', 0), 0);
	assert_int_equal(fixture_usage(k).bytes_used, 5001 + 4096);
	assert_int_equal(fixture_unlink(k, FS_ROOT, "f"), 0);
	assert_int_equal(fixture_purge(k, ino), 0);
	assert_int_equal(fixture_usage(k).bytes_used, 0);
}

/* Make 2,500 files with two names each. Return the inode of the last. */
static uint64_t given_old_links(struct tree_fixture *k)
{
	uint64_t ino = 0;

	k->batch_size = 1000;
	for (unsigned i = 0; i < 2500; i++) {
		char name[16];

		snprintf(name, sizeof name, "f%u", i);
		ino = GIVEN_FILE(k, FS_ROOT, name);
		assert_int_equal(link_as(k, ino, i), 0);
	}
	return ino;
}

TREE_TEST(an_upgrade_counts_in_steps_and_keeps_the_room)
{
	struct tree_fixture *k = *state;
	uint64_t last = given_old_links(k);

	assert_int_equal(fixture_write(k, last, 8 * MIB, "x", 0), 0);
	fixture_limits(k, MIB, 4000, 2510);
	given_level_5(k);
	assert_int_equal(fixture_usage(k).inodes_used, 2501);
	assert_int_equal(fixture_unlink(k, FS_ROOT, "l0"), 0);
	assert_int_equal(fixture_unlink(k, FS_ROOT, "l2499"), 0);
	assert_sound(k);

	tree_gc_run(k, &(struct tree_gc){});

	assert_int_equal(fixture_usage(k).inodes_used, 2501 + 2498);
	assert_int_equal(fixture_usage(k).inodes_max, 2510 + 2498);
	assert_int_equal(fixture_usage(k).bytes_used, 4096);
	assert_int_equal(fixture_usage(k).bytes_max, 4000 + 4095);
	tree_gc_run(k, &(struct tree_gc){});
	assert_int_equal(fixture_usage(k).inodes_max, 2510 + 2498);
}

TREE_TEST(an_upgrade_leaves_a_limit_that_suffices)
{
	struct tree_fixture *k = *state;

	assert_int_equal(link_as(k, GIVEN_FILE(k, FS_ROOT, "f"), 1), 0);
	fixture_limits(k, MIB, MIB, 16);
	given_level_5(k);
	assert_int_equal(fixture_usage(k).inodes_used, 3);
	assert_int_equal(fixture_usage(k).inodes_max, 16);
}

static uint64_t limit_after_19_of_20(struct tree_fixture *k, uint32_t level)
{
	uint64_t ino = GIVEN_FILE(k, FS_ROOT, "f");

	for (unsigned i = 0; i < 17; i++) {
		assert_int_equal(link_as(k, ino, i), 0);
	}
	fixture_limits(k, MIB, MIB, 20);
	k->level = level;
	tree_gc_run(k, &(struct tree_gc){});
	assert_int_equal(fixture_usage(k).inodes_used, 19);
	return fixture_usage(k).inodes_max;
}

TREE_TEST(level_5_leaves_a_limit_that_is_nearly_full)
{
	assert_int_equal(limit_after_19_of_20(*state, 5), 20);
}

TREE_TEST(level_6_raises_a_limit_that_is_nearly_full)
{
	assert_int_equal(limit_after_19_of_20(*state, 6), 37);
}

TREE_TEST(the_check_finds_a_wrong_overhead)
{
	struct tree_fixture *k = *state;
	struct buffer problem = {};
	struct counters counters;

	given_level_5(k);
	k->batch_size = 100;
	assert_int_equal(link_as(k, GIVEN_FILE(k, FS_ROOT, "f"), 1), 0);
	assert_int_equal(counters_get(fixture_reader(k), &counters), 0);
	counters.overhead.inodes--;
	counters_put(k->batch, &counters);
	assert_int_equal(fs_check(fixture_reader(k), &problem), -EUCLEAN);
	counters.overhead.inodes++;
	counters_put(k->batch, &counters);
	buffer_deinit(&problem);
}
