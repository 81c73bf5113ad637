/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: from level 6 on, all that is below a limited directory counts against its
 * limits, exactly. Nothing crosses its boundary, and other files pay nothing. */
#include <errno.h>
#include <stddef.h>

#include "fs/tree/content/block.h"
#include "fs/tree/records/key.h"
#include "fs/tree/records/orphan_count.h"
#include "fs/tree/records/quota.h"
#include "tests/lib/models/treegen.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_gc.h"

static int limit(struct tree_fixture *k, uint64_t dir, uint64_t bytes,
		 uint64_t inodes)
{
	return fixture_apply(k, &(struct fs_op){FS_OP_QUOTA, .ino = dir,
						.limits = {bytes, inodes}});
}

static uint64_t given_limited(struct tree_fixture *k, uint64_t parent,
			      const char *name, uint64_t bytes, uint64_t inodes)
{
	uint64_t dir;

	k->level = FS_LEVEL_QUOTAS;
	dir = GIVEN_DIR(k, parent, name);
	assert_int_equal(limit(k, dir, bytes, inodes), 0);
	return dir;
}

static struct fs_quota quota_of(struct tree_fixture *k, uint64_t ino)
{
	struct fs_quota quota = {};

	assert_int_equal(fs_quota_of(fixture_reader(k), ino, &quota), 0);
	return quota;
}

static void assert_used(struct tree_fixture *k, uint64_t dir, uint64_t bytes,
			uint64_t inodes)
{
	assert_int_equal(quota_of(k, dir).used.bytes, bytes);
	assert_int_equal(quota_of(k, dir).used.inodes, inodes);
	assert_sound(k);
}

static int set_xattr(struct tree_fixture *k, uint64_t ino, const char *value)
{
	return fixture_apply(k, &(struct fs_op){FS_OP_SETXATTR, .ino = ino,
						.name = bytes_of_text("user.a"),
						.data = bytes_of_text(value)});
}

static void when_all_is_collected(struct tree_fixture *k, struct tree_gc *gc)
{
	for (int i = 0; i < 20; i++) {
		k->time_ns += 60000000000;
		if (tree_gc_run(k, gc) == 0) {
			return;
		}
	}
	fail_msg("the garbage collection does not end");
}

/* --- Setting limits ------------------------------------------------------- */

TREE_TEST(only_an_empty_directory_outside_others_gets_limits)
{
	struct tree_fixture *k = *state;
	uint64_t top = given_limited(k, FS_ROOT, "top", 4096, 0);
	uint64_t full = GIVEN_DIR(k, FS_ROOT, "full");
	uint64_t empty = GIVEN_DIR(k, FS_ROOT, "empty");

	assert_int_equal(limit(k, GIVEN_FILE(k, full, "f"), 0, 1), ENOTDIR);
	assert_int_equal(limit(k, full, 0, 1), ENOTEMPTY);
	assert_int_equal(limit(k, GIVEN_DIR(k, top, "sub"), 0, 1), EXDEV);
	assert_int_equal(limit(k, FS_ROOT, 0, 1), EINVAL);
	assert_int_equal(limit(k, empty, 4095, 0), EINVAL);
	assert_int_equal(limit(k, empty, 0, (1ULL << 50) + 1), EINVAL);
	assert_int_equal(fixture_rmdir(k, FS_ROOT, "empty"), 0);
	assert_int_equal(limit(k, empty, 0, 1), ENOENT);
}

TREE_TEST(limits_change_and_the_boundary_stays)
{
	struct tree_fixture *k = *state;
	uint64_t top = given_limited(k, FS_ROOT, "top", 8192, 1);
	struct fs_op first_only = {FS_OP_QUOTA, FS_EXCL, .ino = top,
				   .limits = {8192, 1}};

	GIVEN_TEXT(k, top, "a", "text");
	assert_int_equal(fixture_apply(k, &first_only), 0);
	first_only.limits.inodes = 0;
	assert_int_equal(fixture_apply(k, &first_only), EPERM);
	assert_int_equal(limit(k, top, FS_QUOTA_KEEP, 0), 0);
	assert_int_equal(quota_of(k, top).max.bytes, 8192);
	assert_int_equal(limit(k, top, 0, FS_QUOTA_KEEP), 0);
	assert_int_equal(
		fixture_fill(k, GIVEN_FILE(k, top, "b"), 0, 9000, 'x', 0), 0);
	assert_int_equal(fixture_rename(k, top, "a", FS_ROOT, "a", 0), EXDEV);
	assert_used(k, top, 9004, 2);
}

TREE_TEST(a_lower_level_knows_no_limits)
{
	struct tree_fixture *k = *state;
	struct fs_op op = {FS_OP_QUOTA, .ino = GIVEN_DIR(k, FS_ROOT, "d")};
	struct fs_op make = {FS_OP_MKDIR, .dir = FS_ROOT,
			     .name = bytes_of_text("e"), .allowance = {1, 1}};

	k->level = FS_LEVEL_CONDITIONS;
	assert_int_equal(fixture_apply_failing(k, &op, 0), STATUS_VERSION);
	op = (struct fs_op){FS_OP_STAGE, FS_QUOTA, .dir = FS_ROOT};
	assert_int_equal(fixture_apply_failing(k, &op, 0), STATUS_VERSION);
	assert_int_equal(fs_op_level(&make), 6);
	assert_int_equal(fixture_apply(k, &make), 0); /* as 0.3.0 does */
}

/* --- What counts ---------------------------------------------------------- */

TREE_TEST(the_last_byte_fits_and_the_next_does_not)
{
	struct tree_fixture *k = *state;
	uint64_t top = given_limited(k, FS_ROOT, "top", 10000, 0);
	uint64_t file = GIVEN_FILE(k, GIVEN_DIR(k, top, "sub"), "f");
	struct fs_op allocate = {FS_OP_ALLOCATE, .ino = file, .length = 10001};

	assert_int_equal(fixture_apply(k, &allocate), ENOSPC);
	assert_int_equal(fixture_fill(k, file, 0, 10001, 'x', 0), ENOSPC);
	assert_int_equal(fixture_fill(k, file, 0, 10000, 'x', 0), 0);
	assert_int_equal(fixture_write(k, file, 0, "y", FS_APPEND), ENOSPC);
	assert_int_equal(fixture_set(k, top, "new", "y"), ENOSPC);
	assert_int_equal(fixture_symlink(k, top, "link", "y"), ENOSPC);
	assert_int_equal(set_xattr(k, file, "y"), ENOSPC);
	assert_int_equal(fixture_write(k, file, 9999, "y", 0), 0);
	assert_int_equal(fixture_set(k, FS_ROOT, "outside", "y"), 0);
	assert_used(k, top, 10000, 2);
}

TREE_TEST(each_name_counts_as_an_inode)
{
	struct tree_fixture *k = *state;
	uint64_t top = given_limited(k, FS_ROOT, "top", 0, 3);
	uint64_t file = GIVEN_TEXT(k, GIVEN_DIR(k, top, "sub"), "f", "text");

	assert_int_equal(fixture_link(k, file, top, "second"), 0);
	assert_int_equal(fixture_link(k, file, top, "third"), ENOSPC);
	assert_int_equal(fixture_mkdir(k, top, "d"), ENOSPC);
	assert_int_equal(fixture_create(k, top, "g", 0), ENOSPC);
	assert_int_equal(fixture_rename(k, top, "second", top, "other", 0), 0);
	assert_used(k, top, 4, 3);
	assert_int_equal(fixture_unlink(k, top, "other"), 0);
	assert_used(k, top, 4, 2);
}

TREE_TEST(scattered_bytes_count_with_their_padding)
{
	struct tree_fixture *k = *state;
	uint64_t top = given_limited(k, FS_ROOT, "top", 3 * 4096UL + 100, 0);
	uint64_t file = GIVEN_TEXT(k, top, "f", "inline");

	assert_int_equal(fixture_truncate(k, file, 1ULL << 40), 0);
	assert_used(k, top, 6, 1);
	assert_int_equal(fixture_write(k, file, CHUNK_BYTES, "x", 0), 0);
	assert_used(k, top, 2 * 4096UL, 1);
	assert_int_equal(fixture_write(k, file, 2ULL * CHUNK_BYTES, "x", 0), 0);
	assert_int_equal(fixture_write(k, file, 3ULL * CHUNK_BYTES, "x", 0),
			 ENOSPC);
	assert_int_equal(fixture_fill(k, file, CHUNK_BYTES, 4196, 'x', 0), 0);
	assert_used(k, top, 3 * 4096UL + 100, 1);
}

TREE_TEST(above_a_lowered_limit_removing_works)
{
	struct tree_fixture *k = *state;
	uint64_t top = given_limited(k, FS_ROOT, "top", 0, 0);
	uint64_t file = GIVEN_FILE(k, top, "f");
	struct fs_op punch = {FS_OP_PUNCH, .ino = file, .offset = 32768,
			      .length = 32768};

	GIVEN_TEXT(k, top, "g", "text");
	assert_int_equal(fixture_fill(k, file, 0, 100000, 'x', 0), 0);
	assert_int_equal(limit(k, top, 4096, 1), 0);
	assert_int_equal(fixture_apply(k, &punch), 0);
	assert_int_equal(fixture_truncate(k, file, 20000), 0);
	assert_int_equal(fixture_fill(k, file, 0, 9000, 'y', FS_TRUNCATE), 0);
	assert_int_equal(fixture_rename(k, top, "f", top, "g", 0), 0);
	assert_used(k, top, 9000, 1);
	assert_int_equal(fixture_unlink(k, top, "g"), 0);
	assert_used(k, top, 0, 0);
}

TREE_TEST(an_open_file_stays_bound_after_its_directory_is_gone)
{
	struct tree_fixture *k = *state;
	uint64_t top = given_limited(k, FS_ROOT, "top", 10000, 0);
	struct tree_gc gc = {.held_ino = GIVEN_FILE(k, top, "f")};

	assert_int_equal(fixture_fill(k, gc.held_ino, 0, 9000, 'x', 0), 0);
	assert_int_equal(fixture_unlink(k, top, "f"), 0);
	tree_gc_run(k, &gc); /* a kernel may only have cached it so far */
	assert_used(k, top, 0, 0);
	when_all_is_collected(k, &gc);
	assert_used(k, top, 9000, 1);
	assert_int_equal(fixture_rmdir(k, FS_ROOT, "top"), 0);
	when_all_is_collected(k, &gc);
	assert_int_equal(fixture_fill(k, gc.held_ino, 9000, 1000, 'x', 0), 0);
	assert_int_equal(fixture_write(k, gc.held_ino, 10000, "x", 0), ENOSPC);
	assert_used(k, gc.held_ino, 10000, 1);
	when_all_is_collected(k, &(struct tree_gc){});
	assert_int_equal(fixture_keys(k, 'Q'), 0);
}

/* Write and delete three files of 9000 bytes, and only then have them counted.
 * Return by how much the use of the tree has grown. */
static struct usage_part keep_three_files(struct tree_fixture *k, uint64_t top)
{
	struct fs_op count = {.kind = FS_OP_COUNT_ORPHANS};
	struct fs_usage before = fixture_usage(k);

	while (count.ino_count < 3) {
		uint64_t file = GIVEN_FILE(k, top, "f");

		assert_int_equal(fixture_fill(k, file, 0, 9000, 'x', 0), 0);
		assert_int_equal(fixture_unlink(k, top, "f"), 0);
		count.inos[count.ino_count++] = file;
	}
	assert_int_equal(fixture_apply(k, &count), 0);
	assert_used(k, top, 27000, 3);
	return (struct usage_part){
		fixture_usage(k).bytes_used - before.bytes_used,
		fixture_usage(k).inodes_used - before.inodes_used};
}

TREE_TEST(deleted_files_beyond_a_limit_take_no_room_from_the_tree)
{
	struct tree_fixture *k = *state;
	uint64_t old = given_limited(k, FS_ROOT, "old", 10000, 2);
	uint64_t by_bytes = given_limited(k, FS_ROOT, "bytes", 10000, 0);
	uint64_t by_inodes = given_limited(k, FS_ROOT, "inodes", 0, 2);
	struct usage_part grown = keep_three_files(k, old);

	assert_true(grown.bytes == 27000 && grown.inodes == 3); /* level 6 */
	k->level = FS_LEVEL_EXCESS;
	grown = keep_three_files(k, by_bytes);
	assert_true(grown.bytes == 9000 && grown.inodes == 3);
	grown = keep_three_files(k, by_inodes);
	assert_true(grown.bytes == 27000 && grown.inodes == 2);
	assert_int_equal(fixture_set(k, by_bytes, "more", "x"), ENOSPC);
	assert_int_equal(fixture_set(k, by_inodes, "more", "x"), ENOSPC);

	when_all_is_collected(k, &(struct tree_gc){});
	assert_used(k, by_bytes, 0, 0);
	assert_int_equal(fixture_usage(k).bytes_used, 0);
}

TREE_TEST(the_end_of_a_session_frees_its_registered_files)
{
	struct tree_fixture *k = *state;
	const uint64_t tops[] = {given_limited(k, FS_ROOT, "a", 0, 1),
				 given_limited(k, FS_ROOT, "b", 0, 1)};
	struct fs_op op = {FS_OP_REGISTER, .name = bytes_of_text("up"),
			   .data = bytes_of_text("text")};

	k->session = 5;
	for (op.holder = 0; op.holder < 2; op.holder++) {
		op.dir = tops[op.holder];
		assert_int_equal(fixture_apply(k, &op), 0);
		assert_used(k, op.dir, 4, 1);
	}
	op.name = bytes_of_text("more");
	assert_int_equal(fixture_apply(k, &op), ENOSPC);
	fixture_end_session(k, 5);
	assert_used(k, tops[0], 0, 0);
	assert_used(k, tops[1], 0, 0);
}

/* --- The boundary --------------------------------------------------------- */

TREE_TEST(only_the_directory_itself_moves)
{
	struct tree_fixture *k = *state;
	uint64_t a = given_limited(k, FS_ROOT, "a", 0, 9);
	uint64_t b = given_limited(k, FS_ROOT, "b", 0, 9);
	uint64_t plain = GIVEN_DIR(k, FS_ROOT, "plain");
	uint64_t inside = GIVEN_FILE(k, a, "f");
	uint64_t outside = GIVEN_FILE(k, plain, "g");

	assert_int_equal(fixture_link(k, inside, plain, "x"), EXDEV);
	assert_int_equal(fixture_link(k, outside, a, "x"), EXDEV);
	assert_int_equal(fixture_rename(k, a, "f", b, "f", 0), EXDEV);
	assert_int_equal(fixture_rename(k, plain, "g", a, "f", FS_EXCHANGE),
			 EXDEV);
	assert_int_equal(fixture_rename(k, FS_ROOT, "b", a, "b", 0), EXDEV);
	assert_int_equal(fixture_rename(k, FS_ROOT, "a", plain, "c", 0), 0);
	assert_int_equal(fixture_rename(k, FS_ROOT, "plain", b, "p", 0), EXDEV);
	assert_int_equal(fixture_rename(k, plain, "c", FS_ROOT, "b", 0), 0);
	assert_used(k, a, 0, 1);
}

TREE_TEST(files_outside_pay_nothing)
{
	struct tree_fixture *k = *state;
	struct buffer record = {};
	unsigned gets, puts;
	struct key key;
	uint64_t file;

	k->level = FS_LEVEL_QUOTAS;
	file = GIVEN_TEXT(k, FS_ROOT, "f", "a");
	assert_int_equal(fixture_write(k, file, 0, "b", FS_APPEND), 0);
	gets = k->gets;
	puts = k->puts;
	GIVEN_TEXT(k, given_limited(k, FS_ROOT, "top", 4096, 9), "f", "a");
	assert_int_equal(fixture_write(k, file, 0, "c", FS_APPEND), 0);
	assert_int_equal(k->gets, gets);
	assert_int_equal(k->puts, puts);
	assert_int_equal(kv_get(fixture_reader(k),
				key_number(&key, KEY_INODE, file), &record),
			 0);
	assert_int_equal(record.size, 96 + 3);
	buffer_deinit(&record);
}

/* --- Staging -------------------------------------------------------------- */

static uint64_t given_staging(struct tree_fixture *k, uint64_t target)
{
	assert_int_equal(fixture_apply(k, &(struct fs_op){FS_OP_STAGE, FS_QUOTA,
							  .dir = target}),
			 0);
	return k->result.attr.ino;
}

TREE_TEST(staging_exceeds_the_limit_only_by_its_allowance)
{
	struct tree_fixture *k = *state;
	uint64_t top = given_limited(k, FS_ROOT, "top", 0, 2);
	struct fs_op make = {FS_OP_MKDIR, .name = bytes_of_text("a"),
			     .allowance = {0, 1}};
	struct fs_op replace = {FS_OP_REPLACE, FS_RIGHTS | FS_QUOTA, .dir = top,
				.limits = {0, 7}};

	GIVEN_TEXT(k, top, "old", "text");
	replace.staging_dir = given_staging(k, FS_ROOT);
	assert_int_equal(fixture_apply(k, &replace), EXDEV);
	make.dir = replace.staging_dir = given_staging(k, top);
	assert_int_equal(set_xattr(k, make.dir, "goes to the top"), 0);
	assert_int_equal(fixture_mkdir(k, make.dir, "a"), ENOSPC);
	assert_int_equal(fixture_apply(k, &make), 0);
	make.name = bytes_of_text("b");
	assert_int_equal(fixture_apply(k, &make), ENOSPC);
	assert_int_equal(fixture_apply(k, &replace), 0);
	assert_used(k, top, 4, 3);
	when_all_is_collected(k, &(struct tree_gc){});
	assert_used(k, top, 0, 1);
	assert_int_equal(quota_of(k, top).max.inodes, 7);
}

TREE_TEST(a_limited_staging_directory_hands_its_quota_over)
{
	struct tree_fixture *k = *state;
	uint64_t other = given_limited(k, FS_ROOT, "other", 0, 2);
	uint64_t plain = GIVEN_DIR(k, FS_ROOT, "plain");
	struct fs_op replace = {FS_OP_REPLACE, FS_RIGHTS, .dir = other,
				.staging_dir = given_staging(k, plain)};

	GIVEN_TEXT(k, plain, "old", "old text");
	assert_int_equal(limit(k, replace.staging_dir, 0, 1), 0);
	GIVEN_TEXT(k, replace.staging_dir, "new", "text");
	assert_int_equal(fixture_apply(k, &replace), EXDEV);
	replace.dir = plain;
	assert_int_equal(fixture_apply(k, &replace), 0);
	assert_used(k, plain, 4, 1);
	assert_int_equal(quota_of(k, plain).top, plain);
	assert_int_equal(fixture_mkdir(k, plain, "more"), ENOSPC);
}

static uint64_t given_nested(struct tree_fixture *k, uint64_t dir,
			     unsigned depth)
{
	while (depth-- > 0) {
		dir = GIVEN_DIR(k, dir, "d");
	}
	return dir;
}

TREE_TEST(deep_directories_are_swept_within_their_boundary)
{
	struct tree_fixture *k = *state;
	struct tree_gc gc = {};
	uint64_t staging;

	k->level = FS_LEVEL_QUOTAS;
	k->batch_size = 256;
	staging = given_staging(k, FS_ROOT);
	for (unsigned depth = 61; depth <= 64; depth++) {
		const char name[] = {(char)depth, 0};
		uint64_t dir =
			given_nested(k, GIVEN_DIR(k, staging, name), depth - 1);

		given_nested(k, given_limited(k, dir, "top", 0, 140), 140);
	}
	when_all_is_collected(k, &gc);
	assert_int_equal(fixture_keys(k, 'i'), 1);
	assert_int_equal(fixture_keys(k, 'Q'), 0);
}

/* --- Records -------------------------------------------------------------- */

static void assert_record_ends(struct tree_fixture *k, enum key_prefix prefix,
			       uint64_t number, size_t size, struct bytes end)
{
	struct buffer value = {};
	struct key key;

	assert_int_equal(kv_get(fixture_reader(k),
				key_number(&key, prefix, number), &value),
			 0);
	assert_int_equal(value.size, size);
	assert_memory_equal(value.data + size - end.size, end.data, end.size);
	buffer_deinit(&value);
}

TREE_TEST(the_records_have_their_format)
{
	static const uint8_t of_top[24] = {3, [9] = 16, [16] = 9};
	static const uint8_t of_file[10] = {3, [8] = 'h', 'i'};
	static const uint8_t of_quota[56] = {
		1, [8] = 2, [17] = 16, [24] = 9, [32] = 2, [40] = 1, [48] = 2};
	struct tree_fixture *k = *state;

	GIVEN_TEXT(k, given_limited(k, FS_ROOT, "top", 4096, 9), "f", "hi");
	assert_record_ends(k, KEY_INODE, 2, 120, bytes_of(of_top, 24));
	assert_record_ends(k, KEY_INODE, 4, 106, bytes_of(of_file, 10));
	assert_record_ends(k, KEY_QUOTA, 3, 56, bytes_of(of_quota, 56));
}

/* Flip a bit of a record, assert what the check says, and flip it back. */
static void assert_found(struct tree_fixture *k, enum key_prefix prefix,
			 uint64_t number, size_t pos, const char *text)
{
	struct kv_batch *b = k->store->ops->begin(k->store, nullptr, nullptr);
	struct buffer value = {}, problem = {};
	struct key memory;
	struct bytes key = key_number(&memory, prefix, number);

	assert_int_equal(kv_get(&b->reader, key, &value), 0);
	value.data[pos] ^= 1;
	kv_put(b, key, buffer_bytes(&value));
	assert_int_equal(fs_check(&b->reader, &problem), -EUCLEAN);
	assert_string_equal(buffer_text(&problem), text);
	k->store->ops->abort(k->store, b);
	buffer_deinit(&value);
	buffer_deinit(&problem);
}

TREE_TEST(the_check_finds_each_wrong_field)
{
	static const char top[] =
		"QU4: a limited directory and its quota disagree: /top";
	static const char sums[] = "QU2, QU3: a quota is miscounted: /top";
	struct tree_fixture *k = *state;

	GIVEN_TEXT(k, given_limited(k, FS_ROOT, "top", 4096, 9), "f", "hi");
	assert_found(
		k, KEY_INODE, 4, 96,
		"QU1: an inode is not in the quota of its directory: /top/f");
	assert_found(k, KEY_INODE, 2, 104, top);
	assert_found(k, KEY_QUOTA, 3, 8, top);
	assert_found(k, KEY_QUOTA, 3, 24, top);
	assert_found(k, KEY_QUOTA, 3, 32, sums);
	assert_found(k, KEY_QUOTA, 3, 40, sums);
	assert_found(k, KEY_QUOTA, 3, 48, sums);
}

TREE_TEST(a_failed_read_of_the_quota_is_no_result)
{
	struct tree_fixture *k = *state;
	uint64_t top = given_limited(k, FS_ROOT, "top", 4096, 9);
	const struct fs_op ops[] = {
		{FS_OP_WRITE, .ino = GIVEN_FILE(k, top, "f"),
		 .data = bytes_of_text("x")},
		{FS_OP_UNLINK, .dir = top, .name = bytes_of_text("f")},
		{FS_OP_QUOTA, .ino = top},
	};

	for (size_t i = 0; i < COUNT_OF(ops); i++) {
		unsigned nth = 1;

		while (fixture_apply_failing(k, &ops[i], nth) == STATUS_IO) {
			nth++;
		}
		assert_int_equal(k->reads, nth - 1);
	}
}

/* --- At random ------------------------------------------------------------ */

/* Add the kinds that treegen.h lacks. */
static void vary(struct treegen *g, struct fs_op *op)
{
	static const enum fs_op_kind kinds[] = {
		FS_OP_PUNCH,	     FS_OP_ZERO,  FS_OP_COPY,	 FS_OP_SETXATTR,
		FS_OP_COUNT_ORPHANS, FS_OP_STAGE, FS_OP_REPLACE, FS_OP_DISCARD};

	if (op->kind == FS_OP_WRITE && treegen_random(g, 4) == 0) {
		op->offset += treegen_random(g, 3) * CHUNK_BYTES;
	} else if (op->kind == FS_OP_SETATTR && treegen_random(g, 3) != 0) {
		*op = (struct fs_op){
			kinds[treegen_random(g, COUNT_OF(kinds))],
			.ino = op->ino,
			.dir = op->dir,
			.length = op->size,
			.offset = treegen_random(g, 40000),
			.source = g->inos[treegen_random(g, TREEGEN_INOS)]};
	}
	if (op->kind == FS_OP_SETXATTR) {
		op->name = op->data = bytes_of_text("user.a");
	} else if (op->kind == FS_OP_COUNT_ORPHANS) {
		op->inos[op->ino_count++] = op->ino;
	} else if (op->kind == FS_OP_ZERO && treegen_random(g, 2) == 0) {
		op->kind =
			treegen_random(g, 2) == 0 ? FS_OP_ZERO : FS_OP_ALLOCATE;
		op->flags = FS_RESERVE;
	} else if (op->kind == FS_OP_STAGE) {
		op->flags = FS_QUOTA;
	} else if (op->kind == FS_OP_REPLACE || op->kind == FS_OP_DISCARD) {
		op->flags = op->kind == FS_OP_REPLACE ? FS_RIGHTS : 0;
		op->staging_dir = g->dirs[treegen_random(g, TREEGEN_INOS)];
	}
}

static bool has_overrun(uint64_t before, uint64_t after, uint64_t max)
{
	return max != 0 && after > max && after > before;
}

/* Return whether a quota has refused it. */
static bool apply_within_limits(struct tree_fixture *k, const struct fs_op *op)
{
	uint64_t ino = op->name.size > 0 && op->kind != FS_OP_SETXATTR
			       ? op->dir
			       : op->ino;
	struct fs_quota before = {}, after = {};
	int error;

	(void)!fs_quota_of(fixture_reader(k), ino, &before);
	error = fixture_apply(k, op);
	assert_false(op->kind == FS_OP_EMPTY && error == ENOSPC);
	if (fs_quota_of(fixture_reader(k), ino, &after) == 0 &&
	    op->kind != FS_OP_COUNT_ORPHANS && op->kind != FS_OP_REPLACE) {
		assert_false(has_overrun(before.used.bytes, after.used.bytes,
					 after.max.bytes));
		assert_false(has_overrun(before.used.inodes, after.used.inodes,
					 after.max.inodes));
	}
	return error == ENOSPC;
}

TREE_TEST(no_random_operation_overruns_a_limit)
{
	struct tree_fixture *k = *state;
	unsigned refused_count = 0;
	struct treegen g;

	k->level = FS_LEVEL_EMPTYING;
	k->batch_size = 100;
	treegen_init(&g, 6, 12000);
	g.has_quotas = true;
	g.has_empties = true;
	g.quota_bytes_max = 30000;
	for (unsigned i = 1; i <= 12000; i++) {
		struct fs_op op = treegen_next(&g);

		vary(&g, &op);
		refused_count += apply_within_limits(k, &op);
		treegen_learn(&g, &op, &k->result);
		if (i % 500 == 0) {
			assert_sound(k);
			tree_gc_run(k, &(struct tree_gc){});
		}
	}
	assert_true(refused_count > 100);
	treegen_deinit(&g);
}
