/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/records/overhead.h"

#include "fs/tree/content/block.h"
#include "fs/tree/content/chunk.h"
#include "fs/tree/records/key.h"

enum {
	INODE_KEY_BYTES = 9,
	KEYS_A_COUNT = 1024, /* and the chunks of one more file */
	COUNTS_PER_GC = 16,
	FULL_PERCENT = 90, /* from there on, `health` warns */
};

void overhead_add(struct change *c, const struct inode *inode, int64_t links,
		  int64_t padding_bytes)
{
	int rc;

	if (c->at->level < FS_LEVEL_CONDITIONS ||
	    (links == 0 && padding_bytes == 0)) {
		return;
	}
	rc = change_counters(c);
	change_keep_failure(c, rc);
	quota_add(c, inode, padding_bytes, links);
	if (rc == 0 && inode->attr.ino < c->counters.counted_below) {
		c->counters.overhead.inodes += (uint64_t)links;
		c->counters.overhead.bytes += (uint64_t)padding_bytes;
		c->counters_changed = true;
	}
}

/* --- Measuring ------------------------------------------------------------ */

struct measure {
	struct usage_part *sum;
	uint64_t *keys;
	int rc;
};

static bool on_chunk(void *context, struct bytes, struct bytes value)
{
	struct measure *m = context;
	struct chunk chunk;

	++*m->keys;
	m->rc = chunk_of_record(value, &chunk);
	m->sum->bytes += m->rc == 0 ? chunk.padding : 0;
	return m->rc == 0;
}

int overhead_measure(struct kv_reader *r, struct bytes key, struct bytes record,
		     struct usage_part *sum, uint64_t *keys)
{
	struct measure m = {sum, keys, 0};
	struct inode inode = {};
	struct bytes chunks;
	struct key memory;
	int rc = key.size == INODE_KEY_BYTES ? inode_of_head(record, &inode)
					     : -EUCLEAN;

	if (rc != 0 || inode_is_dir(&inode)) {
		return rc;
	}
	sum->inodes += inode.attr.nlink > 1 ? inode.attr.nlink - 1 : 0;
	sum->bytes += chunk_padding(&(
		struct chunk){.id = inode.chunk, .stored = inode.chunk_stored});
	if (!inode.in_blocks || inode.attr.size <= CHUNK_BYTES) {
		return 0;
	}
	chunks = key_number(&memory, KEY_CHUNK, key_first(key));
	rc = kv_scan(r, chunks, chunks, on_chunk, &m);
	return rc != 0 ? record_error(rc) : m.rc;
}

/* --- Counting what exists ------------------------------------------------- */

struct count {
	struct change *c;
	uint64_t keys;
	int rc;
};

static bool on_inode(void *context, struct bytes key, struct bytes value)
{
	struct count *n = context;
	struct counters *counters = &n->c->counters;

	if (n->keys++ >= KEYS_A_COUNT && key.size == INODE_KEY_BYTES) {
		counters->counted_below = key_first(key);
		return false;
	}
	n->rc = overhead_measure(n->c->r, key, value, &counters->overhead,
				 &n->keys);
	return n->rc == 0;
}

static void raise_limits(struct counters *counters, uint32_t level)
{
	uint64_t percent = level < FS_LEVEL_HARD_MOUNTS ? 100 : FULL_PERCENT;
	struct fs_usage total = counters_total(counters);

	if (100 * total.bytes_used >= percent * total.bytes_max) {
		counters->usage.bytes_max += counters->overhead.bytes;
	}
	if (100 * total.inodes_used >= percent * total.inodes_max) {
		counters->usage.inodes_max += counters->overhead.inodes;
	}
}

int op_count(struct change *c)
{
	struct count n = {.c = c};
	struct key from, all;
	struct bytes first;
	int rc = change_counters(c);

	if (rc != 0 || c->counters.counted_below == COUNTERS_ALL) {
		return rc;
	}
	first = key_number(&from, KEY_INODE, c->counters.counted_below);
	c->counters.counted_below = COUNTERS_ALL;
	c->counters_changed = true;
	rc = kv_scan(c->r, first, key_all(&all, KEY_INODE), on_inode, &n);
	if (c->counters.counted_below == COUNTERS_ALL) {
		raise_limits(&c->counters, c->at->level);
	}
	return rc != 0 ? record_error(rc) : n.rc;
}

/* Errors are ignored, as in orphan_gc(). */
void overhead_gc(const struct kv_gc *t)
{
	CLEANUP(buffer_deinit) struct buffer operation = {};
	struct counters counters;

	if (counters_get(t->reader, &counters) != 0 ||
	    counters.counted_below == COUNTERS_ALL) {
		return;
	}
	fs_op_encode(&(struct fs_op){.kind = FS_OP_COUNT}, &operation);
	for (uint64_t i = 0;
	     i < COUNTS_PER_GC && i * KEYS_A_COUNT < counters.usage.inodes_used;
	     i++) {
		t->propose(t, buffer_bytes(&operation));
	}
}
