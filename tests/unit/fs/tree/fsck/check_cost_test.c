/* SPDX-License-Identifier: Apache-2.0 */
/* slow */
/* Promise: the reads of fs_check() grow in proportion to the tree, whatever its
 * shape. Its memory does not grow, and it reads the content once. */
#include <errno.h>
#include <malloc.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/directory.h"
#include "fs/tree/records/dentry.h"
#include "fs/tree/records/inode.h"
#include "fs/tree/records/key.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

/* The walk remembers its place in fewer directories (cycle_check.c). */
enum { DEPTH = 33000 };

struct cost {
	struct kv_reader reader;
	struct kv_reader *inner;
	uint64_t reads; /* gets, scans, and the keys that those visit */
	uint64_t blocks;
	bool weighs;	 /* the heap is measured at each read */
	size_t heap_max; /* in bytes; 0 under a sanitizer */
};

struct visitor {
	struct cost *cost;
	kv_visit visit;
	void *context;
};

static size_t heap_bytes(void)
{
	struct mallinfo2 heap = mallinfo2();

	return heap.uordblks + heap.hblkhd;
}

static void count(struct cost *c, struct bytes key)
{
	c->reads++;
	c->blocks += key.size > 0 && key.data[0] == KEY_BLOCK;
	if (c->weighs && heap_bytes() > c->heap_max) {
		c->heap_max = heap_bytes();
	}
}

static int get(struct kv_reader *r, struct bytes key, struct buffer *value)
{
	struct cost *c = CONTAINER_OF(r, struct cost, reader);

	count(c, key);
	return kv_get(c->inner, key, value);
}

static bool on_key(void *context, struct bytes key, struct bytes value)
{
	struct visitor *v = context;

	count(v->cost, key);
	return v->visit(v->context, key, value);
}

static int scan(struct kv_reader *r, struct bytes from, struct bytes prefix,
		kv_visit visit, void *context)
{
	struct visitor v = {CONTAINER_OF(r, struct cost, reader), visit,
			    context};

	count(v.cost, bytes_of("", 0));
	return kv_scan(v.cost->inner, from, prefix, on_key, &v);
}

/* Assert that the problem begins with `violation`, or that there is none. */
static struct cost cost_of_check(struct kv_reader *r, bool weighs,
				 const char *violation)
{
	static const struct kv_reader_ops ops = {get, scan};
	struct cost c = {.reader.ops = &ops, .inner = r, .weighs = weighs};
	struct buffer problem = {};
	size_t before = heap_bytes();

	assert_int_equal(fs_check(&c.reader, &problem),
			 violation[0] != '\0' ? -EUCLEAN : 0);
	assert_memory_equal(buffer_text(&problem), violation,
			    strlen(violation));
	buffer_deinit(&problem);
	c.heap_max -= before;
	return c;
}

static void GIVEN_FILES(struct tree_fixture *k, unsigned from, unsigned to)
{
	for (unsigned i = from; i < to; i++) {
		char name[16];
		uint64_t file;

		snprintf(name, sizeof name, "%06u", i);
		file = GIVEN_FILE(k, GIVEN_DIR(k, FS_ROOT, name), "f");
		assert_int_equal(fixture_fill(k, file, 0, 5000, 'a', 0), 0);
	}
}

TREE_TEST(more_files_take_no_more_memory)
{
	struct fs_op backfill = {.kind = FS_OP_BACKFILL};
	struct tree_fixture *k = *state;
	struct cost few, many;

	k->level = FS_LEVEL_CONDITIONS;
	k->batch_size = 1000;
	assert_int_equal(fixture_apply(k, &backfill), 0);
	GIVEN_FILES(k, 0, 200);
	few = cost_of_check(fixture_reader(k), true, "");
	GIVEN_FILES(k, 200, 800);
	many = cost_of_check(fixture_reader(k), true, "");

	assert_in_range(many.heap_max, 0, few.heap_max + 4096);
	assert_in_range(many.reads, 1, 4 * few.reads);
	/* The search for unknown keys sees the first block from each gap before it. */
	assert_in_range(many.blocks, 800, 806);
}

/* Count one more subdirectory in dir, or one less. Return a new cookie. */
static uint64_t recount(struct kv_batch *b, uint64_t dir, int more)
{
	struct inode inode = {};

	assert_int_equal(inode_get(&b->reader, dir, &inode), 0);
	inode.attr.nlink += (uint32_t)more;
	inode.attr.size += (uint64_t)more;
	inode.cookie++;
	inode_put(b, &inode);
	inode_deinit(&inode);
	return inode.cookie;
}

/* Move /d into dir, which no rename would do. */
static void GIVEN_CYCLE(struct kv_batch *b, uint64_t dir)
{
	struct bytes name = bytes_of_text("d");
	struct inode moved = {};
	struct dentry entry;

	assert_int_equal(dentry_get(&b->reader, FS_ROOT, name, &entry), 0);
	dentry_remove(b, FS_ROOT, name, &entry);
	recount(b, FS_ROOT, -1);
	entry.cookie = recount(b, dir, 1);
	dentry_put(b, dir, name, &entry);
	assert_int_equal(inode_get(&b->reader, entry.ino, &moved), 0);
	moved.parent = dir;
	inode_put(b, &moved);
	inode_deinit(&moved);
}

TEST(nested_directories_and_their_cycle_take_linear_time)
{
	char path[] = "/tmp/check_cost_test.XXXXXX";
	struct tree_fixture k;
	uint64_t dir = FS_ROOT;
	struct kv_batch *b;

	assert_non_null(mkdtemp(path));
	fixture_open_rocksdb(&k, path);
	k.batch_size = 1000;
	for (unsigned depth = 0; depth < DEPTH; depth++) {
		uint64_t parent = dir;

		if (depth % 100 == 0) {
			GIVEN_DIR(&k, parent, "before");
		}
		dir = GIVEN_DIR(&k, parent, "d");
		if (depth % 100 == 0) {
			GIVEN_DIR(&k, parent, "after");
		}
	}
	fixture_commit(&k);
	assert_in_range(cost_of_check(&k.store->reader, false, "").reads, DEPTH,
			12 * DEPTH);

	b = k.store->ops->begin(k.store, nullptr, nullptr);
	GIVEN_CYCLE(b, dir);
	assert_in_range(cost_of_check(&b->reader, false,
				      "T8: no way leads from a directory to "
				      "the root: ")
				.reads,
			DEPTH, 12 * DEPTH);

	k.store->ops->abort(k.store, b);
	fixture_close(&k);
	assert_int_equal(directory_remove(path), 0);
}
