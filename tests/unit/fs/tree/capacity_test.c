/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: limits change within their bounds only, and a limit below the
 * present use refuses nothing but growth. */
#include <errno.h>
#include <stddef.h>
#include <string.h>

#include "fs/tree/capacity.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

enum { MIB = 1 << 20 };

static void given_tree(struct tree_fixture *k)
{
	fixture_open(k);
	k->level = FS_LEVEL_POSIX;
}

static int set(struct tree_fixture *k, uint64_t file, uint64_t bytes,
	       uint64_t inodes)
{
	struct fs_op op = {.kind = FS_OP_LIMITS};
	struct buffer data = {};
	int error;

	fs_capacity_encode(&(struct fs_capacity){.file_bytes = file,
						 .bytes = bytes,
						 .inodes = inodes},
			   &data);
	op.data = buffer_bytes(&data);
	error = fixture_apply(k, &op);
	buffer_deinit(&data);
	return error;
}

static void assert_limits(struct tree_fixture *k, uint64_t file, uint64_t bytes,
			  uint64_t inodes)
{
	struct fs_capacity capacity;

	assert_int_equal(fs_capacity(fixture_reader(k), &capacity), 0);
	assert_int_equal(capacity.file_bytes, file);
	assert_int_equal(capacity.bytes, bytes);
	assert_int_equal(capacity.inodes, inodes);
}

TEST(only_the_named_limits_change)
{
	struct tree_fixture k;

	given_tree(&k);
	assert_int_equal(set(&k, 4096, 0, 0), 0);
	assert_limits(&k, 4096, 8ULL << 30, 1048576);
	assert_int_equal(set(&k, 0, 1ULL << 40, 16), 0);
	fixture_restart(&k);
	assert_limits(&k, 4096, 1ULL << 40, 16);
	fixture_close(&k);
}

TEST(a_bad_request_changes_nothing)
{
	struct fs_op empty = {.kind = FS_OP_LIMITS};
	struct tree_fixture k;

	given_tree(&k);
	assert_int_equal(set(&k, 4095, MIB, 16), EINVAL);
	assert_int_equal(set(&k, 4096, MIB - 1, 16), EINVAL);
	assert_int_equal(set(&k, 4096, MIB, 15), EINVAL);
	assert_int_equal(set(&k, (8ULL << 30) + 1, 0, 0), EINVAL);
	assert_int_equal(set(&k, 0, (1ULL << 40) + 1, 0), EINVAL);
	assert_int_equal(set(&k, 0, 0, 16777217), EINVAL);
	assert_int_equal(fixture_apply(&k, &empty), EINVAL);
	k.level = 1;
	assert_int_equal(set(&k, 4096, MIB, 16), EINVAL);
	assert_limits(&k, 1ULL << 30, 8ULL << 30, 1048576);
	fixture_close(&k);
}

TEST(a_file_above_the_limits_can_change_but_not_grow)
{
	struct tree_fixture k;
	uint64_t big;

	given_tree(&k);
	big = GIVEN_FILE(&k, FS_ROOT, "big");
	assert_int_equal(fixture_fill(&k, big, 0, MIB, 'a', 0), 0);
	assert_int_equal(fixture_fill(&k, big, MIB, MIB, 'b', 0), 0);
	assert_int_equal(set(&k, 4096, MIB, 0), 0);
	assert_int_equal(fixture_write(&k, big, 0, "x", FS_APPEND), EFBIG);
	assert_int_equal(fixture_set(&k, FS_ROOT, "new", "x"), ENOSPC);
	assert_int_equal(fixture_fill(&k, big, 0, MIB, 'c', 0), 0);
	assert_filled(&k, big, 0, MIB, 'c');
	assert_filled(&k, big, MIB, MIB, 'b');
	assert_sound(&k);
	assert_int_equal(fixture_truncate(&k, big, MIB + 1), 0);
	assert_int_equal(fixture_fill(&k, big, 0, MIB, 'd', FS_TRUNCATE), 0);
	assert_int_equal(fixture_unlink(&k, FS_ROOT, "big"), 0);
	assert_int_equal(fixture_set(&k, FS_ROOT, "new", "x"), 0);
	fixture_close(&k);
}
