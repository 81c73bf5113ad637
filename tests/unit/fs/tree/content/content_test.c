/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a read returns what was written, and zeros for holes. Truncated data
 * never reappears. The usage counters are exact. */
#include <errno.h>
#include <stddef.h>
#include <sys/stat.h>

#include "fs/tree/content/block.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

constexpr uint64_t MIB = 1ULL << 20;

TREE_TEST(a_line_overwritten_costs_one_get_and_one_put)
{
	struct tree_fixture *k = *state;
	uint64_t ino;

	ino = GIVEN_TEXT(k, FS_ROOT, "f", "old\n");

	assert_int_equal(fixture_write(k, ino, 0, "new\n", FS_TRUNCATE), 0);

	assert_int_equal(k->gets, 1);
	assert_int_equal(k->puts, 1);
	assert_int_equal(k->result.written, 4);
	assert_int_equal(k->result.attr.version, k->index);
	assert_content(k, ino, "new\n");
}

TREE_TEST(replacing_leaves_no_old_tail)
{
	struct tree_fixture *k = *state;
	uint64_t ino;

	ino = GIVEN_TEXT(k, FS_ROOT, "f", "AAAAAAAA");

	assert_int_equal(fixture_write(k, ino, 0, "B", FS_TRUNCATE), 0);
	assert_content(k, ino, "B");
	assert_int_equal(fixture_write(k, ino, 0, "", FS_TRUNCATE), 0);

	assert_content(k, ino, "");
	assert_int_equal(fixture_usage(k).bytes_used, 0);
}

TREE_TEST(append_goes_to_the_end_as_it_is_then)
{
	struct tree_fixture *k = *state;
	uint64_t ino;

	ino = GIVEN_TEXT(k, FS_ROOT, "f", "a\n");

	assert_int_equal(fixture_write(k, ino, 0, "b\n", FS_APPEND), 0);
	assert_int_equal(k->result.offset, 2);
	assert_int_equal(fixture_write(k, ino, 0, "c\n", FS_APPEND), 0);
	assert_int_equal(k->result.offset, 4);

	assert_content(k, ino, "a\nb\nc\n");
}

TREE_TEST(appending_grows_from_inline_into_blocks)
{
	struct tree_fixture *k = *state;
	uint64_t ino;

	ino = GIVEN_FILE(k, FS_ROOT, "f");

	for (int i = 0; i < 100; i++) {
		assert_int_equal(fixture_fill(k, ino, 0, 1000, 'a', FS_APPEND),
				 0);
	}

	assert_filled(k, ino, 0, 100000, 'a');
	assert_int_equal(fixture_attr(k, ino).size, 100000);
	assert_int_equal(fixture_usage(k).bytes_used, 100000);
	assert_int_equal(fixture_attr(k, ino).blocks, (100000 + 511) / 512);
}

static uint32_t mode_after_write(struct tree_fixture *k, uint64_t ino,
				 uint32_t mode, uint32_t flags)
{
	struct fs_op chmod = {.kind = FS_OP_SETATTR,
			      .ino = ino,
			      .valid = FS_SET_MODE,
			      .mode = mode};
	struct fs_op write = {.kind = FS_OP_WRITE,
			      .ino = ino,
			      .flags = flags,
			      .data = bytes_of_text("x")};

	assert_int_equal(fixture_apply(k, &chmod), 0);
	assert_int_equal(fixture_apply(k, &write), 0);
	return k->result.attr.mode & 07777;
}

TEST(a_write_by_others_ends_setuid_and_setgid)
{
	struct tree_fixture k = {};
	uint64_t ino;

	fixture_open(&k);
	ino = GIVEN_FILE(&k, FS_ROOT, "f");

	assert_int_equal(mode_after_write(&k, ino, 04777, FS_KILLPRIV), 0777);
	assert_int_equal(mode_after_write(&k, ino, 02755, FS_KILLPRIV), 0755);
	assert_int_equal(mode_after_write(&k, ino, 02644, FS_KILLPRIV), 02644);
	assert_int_equal(mode_after_write(&k, ino, 06777,
					  FS_KILLPRIV | FS_APPEND),
			 0777);
	assert_int_equal(mode_after_write(&k, ino, 04777, 0), 04777);
	fixture_close(&k);
}

TREE_TEST(a_write_in_the_middle_keeps_both_sides)
{
	struct tree_fixture *k = *state;
	uint64_t ino;

	ino = GIVEN_FILE(k, FS_ROOT, "f");
	assert_int_equal(fixture_fill(k, ino, 0, 200000, 'a', 0), 0);

	assert_int_equal(fixture_fill(k, ino, 50000, 70000, 'b', 0), 0);

	assert_filled(k, ino, 0, 50000, 'a');
	assert_filled(k, ino, 50000, 70000, 'b');
	assert_filled(k, ino, 120000, 80000, 'a');
	assert_int_equal(fixture_usage(k).bytes_used, 200000);
}

TREE_TEST(a_full_write_touches_no_more_than_33_blocks)
{
	struct tree_fixture *k = *state;
	uint64_t ino;

	ino = GIVEN_FILE(k, FS_ROOT, "f");

	/* The write crosses the boundary between two chunks. */
	assert_int_equal(fixture_fill(k, ino, CHUNK_BYTES - 1000, MIB, 'a', 0),
			 0);

	assert_int_equal(fixture_keys(k, 'b'), 33);
	assert_true(k->puts <= 33 + 3);
	assert_filled(k, ino, 0, CHUNK_BYTES - 1000, 0);
	assert_filled(k, ino, CHUNK_BYTES - 1000, MIB, 'a');
}

TREE_TEST(holes_read_as_zero_and_cost_nothing)
{
	struct tree_fixture *k = *state;
	uint64_t ino;

	ino = GIVEN_TEXT(k, FS_ROOT, "f", "head");

	assert_int_equal(fixture_truncate(k, ino, 500 * MIB), 0);
	assert_int_equal(fixture_usage(k).bytes_used, 4);
	assert_int_equal(fixture_write(k, ino, 500 * MIB, "tail", 0), 0);

	assert_int_equal(fixture_attr(k, ino).size, 500 * MIB + 4);
	/* The last block is stored from its first byte on. */
	assert_int_equal(fixture_usage(k).bytes_used, 8);
	assert_filled(k, ino, 4, MIB, 0);
	assert_filled(k, ino, 499 * MIB, MIB, 0);
}

TREE_TEST(nothing_cut_off_comes_back)
{
	struct tree_fixture *k = *state;
	static const uint64_t cuts[] = {0,
					1,
					LIMIT_INLINE_BYTES,
					LIMIT_INLINE_BYTES + 1,
					LIMIT_BLOCK_BYTES,
					LIMIT_BLOCK_BYTES + 1,
					CHUNK_BYTES - 1,
					CHUNK_BYTES,
					CHUNK_BYTES + 1,
					CHUNK_BYTES + MIB};
	uint64_t ino;

	ino = GIVEN_FILE(k, FS_ROOT, "f");

	for (size_t i = 0; i < COUNT_OF(cuts); i++) {
		for (uint64_t at = 0; at < CHUNK_BYTES + 2 * MIB; at += MIB) {
			assert_int_equal(fixture_fill(k, ino, at, MIB, 'a', 0),
					 0);
		}
		assert_int_equal(fixture_truncate(k, ino, cuts[i]), 0);
		assert_int_equal(fixture_usage(k).bytes_used, cuts[i]);
		assert_sound(k);
		assert_int_equal(
			fixture_truncate(k, ino, CHUNK_BYTES + 2 * MIB), 0);
		assert_filled(k, ino, 0, cuts[i], 'a');
		assert_filled(k, ino, cuts[i], CHUNK_BYTES + 2 * MIB - cuts[i],
			      0);
	}
}

TREE_TEST(cutting_a_large_file_touches_few_keys)
{
	struct tree_fixture *k = *state;
	uint64_t ino;

	ino = GIVEN_FILE(k, FS_ROOT, "f");
	for (uint64_t at = 0; at < 64 * MIB; at += MIB) {
		assert_int_equal(fixture_fill(k, ino, at, MIB, 'a', 0), 0);
	}

	assert_int_equal(fixture_truncate(k, ino, 33 * MIB), 0);
	assert_true(k->puts <= CHUNK_BLOCKS + 16);
	assert_int_equal(fixture_usage(k).bytes_used, 33 * MIB);
	assert_int_equal(fixture_truncate(k, ino, 0), 0);

	assert_true(k->puts <= CHUNK_BLOCKS_SMALL + 16);
	assert_int_equal(fixture_usage(k).bytes_used, 0);
	assert_true(fixture_keys(k, 'g') > 0);
}

TREE_TEST(replacing_a_file_of_blocks_frees_the_old_ones)
{
	struct tree_fixture *k = *state;
	uint64_t ino;

	ino = GIVEN_FILE(k, FS_ROOT, "f");
	assert_int_equal(fixture_fill(k, ino, 0, MIB, 'a', 0), 0);

	assert_int_equal(fixture_fill(k, ino, 0, 100000, 'b', FS_TRUNCATE), 0);
	assert_filled(k, ino, 0, 100000, 'b');
	assert_int_equal(fixture_keys(k, 'b'), 4);
	assert_int_equal(fixture_fill(k, ino, 10, 10, 'c', FS_TRUNCATE), 0);

	assert_int_equal(fixture_attr(k, ino).size, 20);
	assert_filled(k, ino, 0, 10, 0);
	assert_filled(k, ino, 10, 10, 'c');
	assert_int_equal(fixture_keys(k, 'b'), 0);
	assert_int_equal(fixture_usage(k).bytes_used, 20);
}

TREE_TEST(a_sparse_file_may_be_long)
{
	struct tree_fixture *k = *state;
	const uint64_t far = 3ULL << 40;
	uint64_t ino;

	k->level = 2;
	ino = GIVEN_TEXT(k, FS_ROOT, "f", "old");

	assert_int_equal(fixture_write(k, ino, far, "x", 0), 0);
	assert_int_equal(fixture_truncate(k, ino, far + LIMIT_FILE_BYTES), 0);

	assert_int_equal(fixture_attr(k, ino).size, far + LIMIT_FILE_BYTES);
	assert_filled(k, ino, far, 1, 'x');
	assert_filled(k, ino, far + 1, 10, 0);
	assert_int_equal(fixture_usage(k).bytes_used, 4);
	assert_sound(k);
	assert_int_equal(fixture_truncate(k, ino, 3), 0);
	assert_content(k, ino, "old");
	assert_int_equal(fixture_keys(k, 'e'), 0);
}

TREE_TEST(what_a_file_stores_is_bounded)
{
	struct tree_fixture *k = *state;
	uint64_t ino;

	k->level = 2;
	fixture_limits(k, 100000, LIMIT_TOTAL_BYTES, LIMIT_INODES);
	ino = GIVEN_FILE(k, FS_ROOT, "f");
	assert_int_equal(fixture_fill(k, ino, 1 << 20, 60000, 'a', 0), 0);

	assert_int_equal(fixture_fill(k, ino, 0, 40001, 'b', 0), EFBIG);
	assert_int_equal(fixture_fill(k, ino, 1 << 20, 60000, 'c', 0), 0);
	assert_int_equal(fixture_fill(k, ino, 0, 40000, 'b', 0), 0);
	assert_int_equal(fixture_fill(k, ino, 5, 99995, 'd', FS_TRUNCATE), 0);
}

/* A truncation touches one key for each chunk. */
TREE_TEST(a_file_is_in_no_more_chunks_than_one_cut_may_touch)
{
	struct tree_fixture *k = *state;
	uint64_t ino;
	uint64_t i;

	k->level = 2;
	ino = GIVEN_FILE(k, FS_ROOT, "f");
	for (i = 0; i < LIMIT_FILE_CHUNKS; i++) {
		assert_int_equal(
			fixture_write(k, ino, i * 2 * CHUNK_BYTES, "x", 0), 0);
	}

	assert_int_equal(fixture_write(k, ino, i * 2 * CHUNK_BYTES, "x", 0),
			 EFBIG);
	assert_int_equal(
		fixture_write(k, ino, (uint64_t)2 * CHUNK_BYTES, "yy", 0), 0);
	assert_int_equal(fixture_truncate(k, ino, CHUNK_BYTES), 0);
	assert_int_equal(fixture_keys(k, 'e'), 0);
}

/* At level 1 the limit applies to the length of the file. */
TREE_TEST(too_large_is_refused_and_nothing_changes)
{
	struct tree_fixture *k = *state;
	uint64_t ino;

	ino = GIVEN_TEXT(k, FS_ROOT, "f", "old");

	assert_int_equal(fixture_write(k, ino, LIMIT_FILE_BYTES, "x", 0),
			 EFBIG);
	assert_int_equal(fixture_write(k, ino, LIMIT_FILE_BYTES - 1, "xy",
				       FS_TRUNCATE),
			 EFBIG);
	assert_int_equal(fixture_truncate(k, ino, LIMIT_FILE_BYTES + 1), EFBIG);
	assert_content(k, ino, "old");
	assert_int_equal(fixture_truncate(k, ino, LIMIT_FILE_BYTES), 0);
	assert_int_equal(fixture_write(k, ino, 0, "x", FS_APPEND), EFBIG);
	assert_int_equal(fixture_write(k, ino, LIMIT_FILE_BYTES - 1, "x", 0),
			 0);
}

TREE_TEST(full_is_refused_and_rm_always_works)
{
	struct tree_fixture *k = *state;
	uint64_t a;
	uint64_t b;

	fixture_limits(k, LIMIT_FILE_BYTES, 100000, LIMIT_INODES);
	a = GIVEN_FILE(k, FS_ROOT, "a");
	b = GIVEN_TEXT(k, FS_ROOT, "b", "old");
	assert_int_equal(fixture_fill(k, a, 0, 99997, 'a', 0), 0);

	assert_int_equal(fixture_write(k, b, 0, "x", FS_APPEND), ENOSPC);
	assert_int_equal(fixture_write(k, b, 0, "older", FS_TRUNCATE), ENOSPC);
	assert_int_equal(fixture_set(k, FS_ROOT, "c", "x"), ENOSPC);
	assert_int_equal(fixture_symlink(k, FS_ROOT, "c", "x"), ENOSPC);
	assert_int_equal(fixture_fill(k, a, 99990, 10, 'b', 0), ENOSPC);
	assert_content(k, b, "old");
	assert_filled(k, a, 0, 99997, 'a');
	assert_int_equal(fixture_write(k, b, 0, "new", 0), 0);
	assert_int_equal(fixture_unlink(k, FS_ROOT, "a"), 0);

	assert_int_equal(fixture_set(k, FS_ROOT, "c", "x"), 0);
	assert_int_equal(fixture_usage(k).bytes_used, 4);
}

TREE_TEST(only_files_have_content)
{
	struct tree_fixture *k = *state;
	struct buffer out = {};
	uint64_t pipe;

	assert_int_equal(fixture_mknod(k, FS_ROOT, "p", S_IFIFO | 0600, 0), 0);
	pipe = k->result.attr.ino;

	assert_int_equal(fixture_write(k, FS_ROOT, 0, "x", 0), EISDIR);
	assert_int_equal(fixture_write(k, pipe, 0, "x", 0), EINVAL);
	assert_int_equal(fixture_write(k, 999, 0, "x", 0), ESTALE);
	assert_int_equal(fixture_truncate(k, FS_ROOT, 0), EISDIR);
	assert_int_equal(fixture_truncate(k, pipe, 0), EINVAL);
	assert_int_equal(fixture_truncate(k, 999, 0), ESTALE);
	assert_int_equal(fs_read(fixture_reader(k), FS_ROOT, 0, 1, &out,
				 nullptr),
			 -EISDIR);
	assert_int_equal(fs_read(fixture_reader(k), pipe, 0, 1, &out, nullptr),
			 -EINVAL);
	assert_int_equal(fs_read(fixture_reader(k), 999, 0, 1, &out, nullptr),
			 -ESTALE);
}

TREE_TEST(writing_nothing_changes_nothing)
{
	struct tree_fixture *k = *state;
	uint64_t ino;

	ino = GIVEN_TEXT(k, FS_ROOT, "f", "v");

	assert_int_equal(fixture_write(k, ino, 100, "", 0), 0);

	assert_int_equal(k->puts + k->notifications, 0);
	assert_content(k, ino, "v");
}

TREE_TEST(a_read_ends_at_the_end)
{
	struct tree_fixture *k = *state;
	struct buffer out = {};
	struct fs_attr attr;
	uint64_t ino;

	ino = GIVEN_TEXT(k, FS_ROOT, "f", "value");

	assert_int_equal(fs_read(fixture_reader(k), ino, 2, 100, &out, &attr),
			 0);
	assert_string_equal(buffer_text(&out), "lue");
	assert_int_equal(attr.size, 5);
	buffer_reset(&out);
	assert_int_equal(fs_read(fixture_reader(k), ino, 5, 100, &out, nullptr),
			 0);
	assert_int_equal(fs_read(fixture_reader(k), ino, UINT64_MAX, 100, &out,
				 nullptr),
			 0);
	assert_int_equal(out.size, 0);
	buffer_deinit(&out);
}

TREE_TEST(setattr_sets_what_is_named)
{
	struct tree_fixture *k = *state;
	struct fs_op op = {.kind = FS_OP_SETATTR,
			   .valid = FS_SET_MODE | FS_SET_UID | FS_SET_ATIME |
				    FS_SET_MTIME,
			   .mode = S_IFDIR | 04711,
			   .uid = 5,
			   .gid = 6,
			   .atime_ns = -1,
			   .mtime_ns = INT64_MAX};
	struct fs_attr before;
	struct fs_attr after;

	op.ino = GIVEN_FILE(k, FS_ROOT, "f");
	before = fixture_attr(k, op.ino);

	assert_int_equal(fixture_apply(k, &op), 0);

	after = fixture_attr(k, op.ino);
	assert_int_equal(after.mode, S_IFREG | 04711);
	assert_int_equal(after.uid, 5);
	assert_int_equal(after.gid, before.gid);
	assert_int_equal(after.atime_ns, -1);
	assert_true(after.mtime_ns == INT64_MAX);
	assert_true(after.ctime_ns > before.ctime_ns);
	assert_int_equal(after.version, before.version);
}

TREE_TEST(utime_now_is_the_time_of_the_entry)
{
	struct tree_fixture *k = *state;
	struct fs_op op = {.kind = FS_OP_SETATTR,
			   .valid = FS_SET_ATIME_NOW | FS_SET_MTIME_NOW |
				    FS_SET_MTIME,
			   .mtime_ns = 1};
	int64_t now;

	op.ino = GIVEN_FILE(k, FS_ROOT, "f");
	now = (int64_t)k->time_ns;

	assert_int_equal(fixture_apply(k, &op), 0);

	assert_true(k->result.attr.atime_ns == now);
	assert_true(k->result.attr.mtime_ns == now);
}

TREE_TEST(a_truncation_is_a_change_of_content)
{
	struct tree_fixture *k = *state;
	struct fs_op op = {.kind = FS_OP_SETATTR,
			   .valid = FS_SET_SIZE | FS_SET_MTIME,
			   .size = 1,
			   .mtime_ns = 42};
	uint64_t ino;

	ino = GIVEN_TEXT(k, FS_ROOT, "f", "abc");

	assert_int_equal(fixture_truncate(k, ino, 3), 0);
	assert_int_equal(k->result.attr.version, k->index);
	assert_true(k->result.attr.mtime_ns == k->result.attr.ctime_ns);
	op.ino = ino;
	assert_int_equal(fixture_apply(k, &op), 0);

	assert_int_equal(k->result.attr.mtime_ns, 42);
	assert_content(k, ino, "a");
}
