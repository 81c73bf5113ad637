/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the table lists what the kernel may have, under each name that it
 * may have cached, and never takes the kernel's size for larger than it is. */
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/stat.h>

#include "fs/mount/handle/kernel_inodes.h"
#include "tests/lib/unit.h"

static struct kernel_inodes k;

static int setup(void **)
{
	kernel_inodes_init(&k, false);
	return 0;
}

static int teardown(void **)
{
	kernel_inodes_deinit(&k);
	return 0;
}

static void learn(uint64_t ino, uint32_t type, const char *name, uint64_t size)
{
	struct fs_attr attr = {.ino = ino, .mode = type, .size = size};

	kernel_inodes_learn(&k, &attr, FS_ROOT, bytes_of_text(name), false);
}

static uint64_t at(const char *name)
{
	return kernel_inodes_at(&k, FS_ROOT, bytes_of_text(name)).ino;
}

#define FIXTURE_TEST(name) TEST_WITH(name, setup, teardown)

FIXTURE_TEST(an_inode_stays_until_all_references_are_forgotten)
{
	learn(7, S_IFREG, "a", 0);
	learn(7, S_IFREG, "b", 0);

	kernel_inodes_forget(&k, 7, 1);
	assert_true(kernel_inodes_has(&k, 7));
	assert_int_equal(at("a"), 7);
	assert_int_equal(at("b"), 7);

	kernel_inodes_forget(&k, 7, 1);
	assert_false(kernel_inodes_has(&k, 7));
	assert_int_equal(at("a"), 0);
}

FIXTURE_TEST(a_directory_has_only_its_last_name)
{
	learn(7, S_IFDIR, "a", 0);
	learn(7, S_IFDIR, "b", 0);

	assert_int_equal(at("a"), 0);
	assert_int_equal(at("b"), 7);
}

FIXTURE_TEST(a_name_has_only_its_last_inode)
{
	struct kernel_name name;

	learn(7, S_IFREG, "a", 0);
	learn(8, S_IFREG, "a", 0);

	assert_int_equal(at("a"), 8);
	assert_false(kernel_inodes_name(&k, 7, 0, &name));
	assert_true(kernel_inodes_has(&k, 7));
}

FIXTURE_TEST(renames_move_and_exchange_names)
{
	struct fs_op op = {.dir = FS_ROOT,
			   .name = bytes_of_text("a"),
			   .new_dir = FS_ROOT,
			   .new_name = bytes_of_text("b"),
			   .flags = FS_EXCHANGE};

	learn(7, S_IFREG, "a", 0);
	learn(8, S_IFDIR, "b", 0);
	kernel_inodes_rename(&k, &op);
	assert_int_equal(at("a"), 8);
	assert_int_equal(at("b"), 7);

	op.flags = 0;
	kernel_inodes_rename(&k, &op);
	assert_int_equal(at("a"), 0);
	assert_int_equal(at("b"), 8);
}

FIXTURE_TEST(the_names_of_an_inode_are_bounded)
{
	char text[16];

	for (int i = 0; i <= KERNEL_NAMES_MAX; i++) {
		snprintf(text, sizeof text, "%d", i);
		learn(7, S_IFREG, text, 0);
	}

	assert_int_equal(at("0"), 0);
	assert_int_equal(at("1"), 7);
}

FIXTURE_TEST(a_later_reply_does_not_raise_the_size)
{
	learn(7, S_IFREG, "a", 10);
	assert_false(kernel_inodes_lags(&k, 7, 10));

	learn(7, S_IFREG, "a", 20);
	assert_true(kernel_inodes_lags(&k, 7, 20));
}

FIXTURE_TEST(the_size_lags_until_the_kernel_has_been_told)
{
	learn(7, S_IFREG, "a", 10);

	assert_true(kernel_inodes_begin_growth(&k, 7, 20));
	assert_true(kernel_inodes_lags(&k, 7, 20));
	kernel_inodes_end_growth(&k, 7);
	assert_false(kernel_inodes_lags(&k, 7, 20));
	assert_false(kernel_inodes_begin_growth(&k, 7, 20));

	kernel_inodes_lower_size(&k, 7, 4);
	assert_true(kernel_inodes_lags(&k, 7, 5));
}

FIXTURE_TEST(after_a_takeover_no_size_is_known)
{
	k.is_incomplete = true;
	learn(7, S_IFREG, "a", 10);

	assert_true(kernel_inodes_lags(&k, 7, 1));
}

/* A kernel that uses its first 5,000 inodes, and forgets any other when asked. */
static void prune(void *context)
{
	uint64_t inos[KERNEL_PRUNE_BATCH];

	assert_true(kernel_inodes_to_prune(context, inos));
	for (size_t i = 0; i < COUNT_OF(inos); i++) {
		if (inos[i] > 5000) {
			kernel_inodes_forget(context, inos[i], 1);
		}
	}
}

TEST(inodes_in_use_do_not_keep_others_from_being_pruned)
{
	struct kernel_inodes many;
	unsigned count = 0;

	kernel_inodes_init(&many, false);
	many.wants_pruning = prune;
	many.context = &many;
	for (uint64_t ino = 2; ino <= 60000; ino++) {
		kernel_inodes_learn(&many, &(struct fs_attr){.ino = ino}, 0,
				    bytes_of("", 0), false);
	}
	for (uint64_t ino = 1; ino <= 60000; ino++) {
		count += kernel_inodes_has(&many, ino);
	}
	assert_in_range(count, 32768 - 512, 32768 + 512);
	assert_true(kernel_inodes_has(&many, 50000));
	kernel_inodes_deinit(&many);
}
