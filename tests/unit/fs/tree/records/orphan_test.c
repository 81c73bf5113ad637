/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: an inode that has lost its last name stays usable until it is
 * purged. It stops counting towards the usage at once, and is removed in
 * bounded steps. */
#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "fs/tree/content/block.h"
#include "fs/tree/records/inode.h"
#include "fs/tree/records/key.h"
#include "fs/tree/records/orphan.h"
#include "kv/apply/record.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

constexpr uint64_t MIB = 1ULL << 20;
constexpr uint64_t SECOND = 1000000000;

/* A fake leader that answers the queries of gc() and records its proposals. */
struct leader {
	struct kv_gc gc;
	uint64_t held_ino; /* this and all lower ones are held */
	size_t proposals;
	size_t numbers;
	size_t most;		  /* the most numbers in one proposal */
	struct buffer operations; /* each is an 8-byte size and the data */
};

static bool held(const struct kv_gc *t, uint64_t id)
{
	const struct leader *l =
		(const struct leader *)((const char *)t -
					offsetof(struct leader, gc));

	return id <= l->held_ino;
}

static void propose(const struct kv_gc *t, struct bytes operation)
{
	struct leader *l =
		(struct leader *)(void *)((uintptr_t)t -
					  offsetof(struct leader, gc));
	struct fs_op op;
	uint8_t size[8];

	assert_int_equal(fs_op_decode(operation, &op), 0);
	if (op.kind != FS_OP_PURGE) {
		return; /* the counting of orphans has its own test */
	}
	l->proposals++;
	l->numbers += op.ino_count;
	l->most = op.ino_count > l->most ? op.ino_count : l->most;
	put_le64(size, operation.size);
	buffer_append(&l->operations, size, sizeof(size));
	buffer_append_bytes(&l->operations, operation);
}

/* Run gc() as a leader would at now_ns, and apply its proposals. */
static size_t gc(struct tree_fixture *k, struct leader *l, uint64_t now_ns,
		 uint64_t everywhere)
{
	struct bytes left;

	fixture_raise_for_gc(k);
	fixture_commit(k);
	l->gc = (struct kv_gc){.reader = fixture_reader(k),
			       .now_ns = now_ns,
			       .applied_everywhere = everywhere,
			       .held = held,
			       .propose = propose};
	l->proposals = 0;
	l->numbers = 0;
	l->most = 0;
	buffer_reset(&l->operations);
	k->machine.gc(k->machine.context, &l->gc);
	left = buffer_bytes(&l->operations);
	while (left.size > 0) {
		size_t size = (size_t)get_le64(left.data);

		assert_int_equal(
			fixture_apply_bytes(k, bytes_of(left.data + 8, size)),
			0);
		assert_true(k->puts <= LIMIT_PURGE_BLOCKS + 512);
		left = bytes_of(left.data + 8 + size, left.size - 8 - size);
	}
	fixture_commit(k);
	return l->numbers;
}

TREE_TEST(an_orphan_can_be_used_until_it_is_purged)
{
	struct tree_fixture *k = *state;
	struct fs_attr attr;
	uint64_t ino;

	ino = GIVEN_TEXT(k, FS_ROOT, "f", "text");
	assert_int_equal(fixture_unlink(k, FS_ROOT, "f"), 0);

	assert_content(k, ino, "text");
	assert_int_equal(fixture_write(k, ino, 0, " more", FS_APPEND), 0);
	assert_content(k, ino, "text more");
	assert_int_equal(fixture_truncate(k, ino, 2), 0);
	assert_content(k, ino, "te");
	assert_sound(k);

	assert_int_equal(fixture_purge(k, ino), 0);
	assert_int_equal(fs_getattr(fixture_reader(k), ino, &attr), -ESTALE);
	assert_int_equal(fixture_write(k, ino, 0, "x", 0), ESTALE);
	assert_int_equal(fixture_keys(k, 'o'), 0);
}

TREE_TEST(the_last_name_gives_the_space_back)
{
	struct tree_fixture *k = *state;
	uint64_t ino;

	ino = GIVEN_FILE(k, FS_ROOT, "f");
	assert_int_equal(fixture_fill(k, ino, 0, 50000, 'a', 0), 0);
	assert_int_equal(fixture_unlink(k, FS_ROOT, "f"), 0);
	assert_int_equal(fixture_usage(k).bytes_used, 0);
	assert_int_equal(fixture_usage(k).inodes_used, 1);

	/* Later growth of the orphan is counted, and is released first. */
	assert_int_equal(fixture_fill(k, ino, 50000, 10000, 'b', 0), 0);
	assert_int_equal(fixture_usage(k).bytes_used, 10000);
	assert_sound(k);
	assert_int_equal(fixture_truncate(k, ino, 55000), 0);
	assert_int_equal(fixture_usage(k).bytes_used, 5000);
	assert_int_equal(fixture_purge(k, ino), 0);

	assert_int_equal(fixture_usage(k).bytes_used, 0);
	assert_int_equal(fixture_keys(k, 'b'), 0);
}

TREE_TEST(purge_ignores_what_is_no_orphan)
{
	struct tree_fixture *k = *state;
	struct fs_op op = {.kind = FS_OP_PURGE, .ino_count = 5};
	uint64_t ino;

	op.inos[0] = GIVEN_TEXT(k, FS_ROOT, "f", "text");
	op.inos[1] = FS_ROOT;
	op.inos[2] = 999;
	ino = GIVEN_TEXT(k, FS_ROOT, "g", "text");
	assert_int_equal(fixture_unlink(k, FS_ROOT, "g"), 0);
	op.inos[3] = ino;
	op.inos[4] = ino;

	assert_int_equal(fixture_apply(k, &op), 0);
	assert_content(k, op.inos[0], "text");
	assert_int_equal(fixture_keys(k, 'i'), 2);
	assert_sound(k);
	assert_int_equal(fixture_apply(k, &op), 0);

	assert_int_equal(k->puts, 0);
}

TREE_TEST(a_removed_directory_lives_on_as_an_orphan)
{
	struct tree_fixture *k = *state;
	uint64_t dir;

	dir = GIVEN_DIR(k, FS_ROOT, "d");
	assert_int_equal(fixture_rmdir(k, FS_ROOT, "d"), 0);

	assert_int_equal(fixture_attr(k, dir).nlink, 0);
	assert_int_equal(fixture_create(k, dir, "x", 0), ENOENT);
	assert_int_equal(fixture_purge(k, dir), 0);

	assert_int_equal(fixture_create(k, dir, "x", 0), ESTALE);
	assert_int_equal(fixture_keys(k, 'i'), 1);
}

TREE_TEST(a_large_orphan_goes_in_slices)
{
	struct tree_fixture *k = *state;
	struct leader l = {};
	uint64_t ino;

	ino = GIVEN_FILE(k, FS_ROOT, "f");
	for (uint64_t at = 0; at < 100 * MIB; at += MIB) {
		assert_int_equal(fixture_fill(k, ino, at, MIB, 'a', 0), 0);
	}
	assert_int_equal(fixture_unlink(k, FS_ROOT, "f"), 0);
	assert_true(k->puts < 16);

	assert_int_equal(fixture_purge(k, ino), 0);
	assert_true(k->puts < 64);
	assert_int_equal(fixture_keys(k, 'i'), 1);
	assert_sound(k);
	assert_int_equal(gc(k, &l, k->time_ns, k->index), 13);

	assert_true(l.most <= LIMIT_PURGE_BLOCKS / CHUNK_BLOCKS);
	assert_int_equal(fixture_keys(k, 'b'), 0);
	assert_int_equal(fixture_keys(k, 'g'), 0);
	assert_int_equal(fixture_keys(k, 'e'), 0);
	buffer_deinit(&l.operations);
}

TREE_TEST(chunks_cut_off_are_purged_without_a_grace_period)
{
	struct tree_fixture *k = *state;
	struct leader l = {};
	uint64_t ino;

	ino = GIVEN_FILE(k, FS_ROOT, "f");
	for (uint64_t at = 0; at < 4 * MIB; at += MIB) {
		assert_int_equal(fixture_fill(k, ino, at, MIB, 'a', 0), 0);
	}
	assert_int_equal(fixture_truncate(k, ino, 0), 0);
	assert_int_equal(fixture_fill(k, ino, 0, MIB, 'b', 0), 0);

	assert_int_equal(gc(k, &l, 0, 0), 1);

	assert_filled(k, ino, 0, MIB, 'b');
	assert_int_equal(fixture_keys(k, 'b'), 32);
	assert_int_equal(gc(k, &l, 0, 0), 0);
	buffer_deinit(&l.operations);
}

TREE_TEST(gc_spares_new_unreported_and_open_orphans)
{
	struct tree_fixture *k = *state;
	struct leader l = {};
	uint64_t ino;
	uint64_t gone;

	ino = GIVEN_FILE(k, FS_ROOT, "f");
	gone = k->time_ns;
	assert_int_equal(fixture_unlink(k, FS_ROOT, "f"), 0);

	assert_int_equal(gc(k, &l, gone + 10 * SECOND - 1, k->index), 0);
	assert_int_equal(gc(k, &l, gone - 1, k->index), 0);
	assert_int_equal(gc(k, &l, gone + 10 * SECOND, k->index - 1), 0);
	l.held_ino = ino;
	assert_int_equal(gc(k, &l, gone + 60 * SECOND, k->index), 0);
	assert_int_equal(fixture_keys(k, 'o'), 1);
	l.held_ino = 0;

	assert_int_equal(gc(k, &l, gone + 10 * SECOND, k->index), 1);
	assert_int_equal(fixture_keys(k, 'o'), 0);
	buffer_deinit(&l.operations);
}

TREE_TEST(gc_proposes_in_groups)
{
	struct tree_fixture *k = *state;
	struct leader l = {};

	k->batch_size = 512;
	for (int i = 0; i < 200; i++) {
		GIVEN_FILE(k, FS_ROOT, "f");
		assert_int_equal(fixture_unlink(k, FS_ROOT, "f"), 0);
	}

	assert_int_equal(gc(k, &l, k->time_ns + 10 * SECOND, k->index), 200);

	assert_int_equal(l.proposals, 4);
	assert_int_equal(l.most, FS_PURGE_MAX);
	assert_int_equal(fixture_keys(k, 'i'), 1);
	buffer_deinit(&l.operations);
}

TREE_TEST(gc_is_bounded)
{
	struct tree_fixture *k = *state;
	struct leader l = {};

	k->batch_size = 4096;
	for (int i = 0; i < ORPHANS_PER_GC + 10; i++) {
		GIVEN_FILE(k, FS_ROOT, "f");
		assert_int_equal(fixture_unlink(k, FS_ROOT, "f"), 0);
	}

	assert_int_equal(gc(k, &l, k->time_ns + 10 * SECOND, k->index),
			 ORPHANS_PER_GC);
	assert_int_equal(gc(k, &l, k->time_ns + 10 * SECOND, k->index), 10);
	buffer_deinit(&l.operations);
}

TREE_TEST(orphans_in_use_do_not_hide_later_ones)
{
	struct tree_fixture *k = *state;
	struct leader l = {};

	k->batch_size = 4096;
	for (int i = 0; i < ORPHANS_PER_GC + 10; i++) {
		l.held_ino = GIVEN_FILE(k, FS_ROOT, "f") - 1;
		assert_int_equal(fixture_unlink(k, FS_ROOT, "f"), 0);
	}

	assert_int_equal(gc(k, &l, k->time_ns + 10 * SECOND, k->index), 1);
	buffer_deinit(&l.operations);
}

/* A leader whose state is wrong may propose either of the first two. */
TREE_TEST(purge_needs_the_reports_of_all_sessions)
{
	struct tree_fixture *k = *state;
	struct fs_op op = {.kind = FS_OP_PURGE, .ino_count = 1};
	struct kv_batch *b;

	k->level = FS_LEVEL_CONDITIONS;
	op.inos[0] = GIVEN_FILE(k, FS_ROOT, "f");
	assert_int_equal(fixture_unlink(k, FS_ROOT, "f"), 0);
	fixture_commit(k);
	b = k->store->ops->begin(k->store, nullptr, nullptr);
	session_stage(b, &(struct session){.id = 10, .low = 1});
	session_stage(b, &(struct session){.id = 7, .low = 1});
	assert_int_equal(k->store->ops->commit(k->store, b), 0);

	op.version = 17;
	op.offset = k->index - 1;
	assert_int_equal(fixture_apply(k, &op), 0);
	op.version = 10;
	op.offset++;
	assert_int_equal(fixture_apply(k, &op), 0);
	assert_int_equal(fixture_keys(k, 'o'), 1);

	op.version = 17;
	assert_int_equal(fixture_apply(k, &op), 0);
	assert_int_equal(fixture_keys(k, 'o'), 0);
}

/* Each file has one byte in each of 200 blocks. */
TREE_TEST(a_purge_that_names_too_much_leaves_the_rest)
{
	struct tree_fixture *k = *state;
	struct fs_op op = {.kind = FS_OP_PURGE};
	struct inode inode = {};

	k->batch_size = 1024;
	while (op.ino_count < 8) {
		uint64_t ino = GIVEN_FILE(k, FS_ROOT, "f");

		for (uint64_t i = 0; i < 200; i++) {
			assert_int_equal(fixture_write(k, ino,
						       i * LIMIT_BLOCK_BYTES,
						       "x", 0),
					 0);
		}
		assert_int_equal(inode_get(fixture_reader(k), ino, &inode), 0);
		op.inos[op.ino_count++] = inode.chunk;
		assert_int_equal(fixture_unlink(k, FS_ROOT, "f"), 0);
		assert_int_equal(fixture_purge(k, ino), 0);
	}
	inode_deinit(&inode);

	assert_int_equal(fixture_apply(k, &op), 0);
	assert_int_equal(fixture_keys(k, KEY_BLOCK), 400);
	assert_sound(k);
	assert_int_equal(fixture_apply(k, &op), 0);
	assert_int_equal(fixture_keys(k, KEY_BLOCK), 0);
}
