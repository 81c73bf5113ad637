/* SPDX-License-Identifier: Apache-2.0 */
/* seek.c - finds the next data or the next hole of a file.
 *
 * A block that stores anything counts as data as a whole, and inline content
 * counts as block 0. Blocks are numbered from the start of the file here. */
#include "fs/tree/content/block.h"
#include "fs/tree/content/chunk.h"
#include "fs/tree/records/key.h"

struct search {
	enum fs_seek what;
	uint64_t block; /* the lowest that can be the answer */
	uint64_t first; /* the first block of the chunk that is scanned */
	bool is_found;
};

/* The next blocks that the file has are those from `from` to before `to`. */
static void meet(struct search *s, uint64_t from, uint64_t to)
{
	if (s->what == FS_SEEK_DATA) {
		s->block = from;
		s->is_found = true;
	} else if (from > s->block) {
		s->is_found = true;
	} else {
		s->block = to;
	}
}

static bool visit_block(void *context, struct bytes key, struct bytes)
{
	struct search *s = context;
	uint64_t n = s->first + key_second(key);

	meet(s, n, n + 1);
	return !s->is_found;
}

static int search_chunk(struct kv_reader *r, const struct inode *inode,
			uint64_t n, struct search *s)
{
	uint64_t first = n * CHUNK_BLOCKS;
	uint64_t skip = s->block > first ? s->block - first : 0;
	struct chunk chunk;
	struct key prefix;
	struct key from;
	int rc = chunk_get(r, inode, n, &chunk);

	if (rc != 0) {
		return rc;
	}
	if (chunk.stored > CHUNK_BYTES - LIMIT_BLOCK_BYTES) {
		meet(s, first + skip,
		     first + CHUNK_BLOCKS); /* no block is missing */
		return 0;
	}
	s->first = first;
	rc = kv_scan(r, key_pair(&from, KEY_BLOCK, chunk.id, skip),
		     key_number(&prefix, KEY_BLOCK, chunk.id), visit_block, s);
	return record_error(rc);
}

/* Move *offset, which lies within the file. */
static int search_file(struct kv_reader *r, const struct inode *inode,
		       enum fs_seek what, uint64_t *offset)
{
	struct search s = {.what = what, .block = *offset / LIMIT_BLOCK_BYTES};
	struct chunk_list list;
	uint64_t start;
	int rc = chunk_find(r, inode, *offset / CHUNK_BYTES, &list);

	if (s.block == 0 && inode_content(inode).size > 0) {
		meet(&s, 0, 1);
	}
	for (size_t i = 0; i < list.count && !s.is_found && rc == 0; i++) {
		rc = search_chunk(r, inode, list.numbers[i], &s);
	}
	start = s.block * LIMIT_BLOCK_BYTES;
	if (start > *offset) {
		*offset = start < inode->attr.size ? start : inode->attr.size;
	}
	/* An old version sees the blocks that were appended later. */
	return rc == 0 && what == FS_SEEK_DATA &&
			       (!s.is_found || start >= inode->attr.size)
		       ? -ENXIO
		       : rc;
}

int fs_seek_dense(uint64_t size, enum fs_seek what, uint64_t *offset)
{
	if (*offset >= size) {
		return -ENXIO;
	}
	if (what == FS_SEEK_HOLE) {
		*offset = size;
	}
	return 0;
}

int fs_seek(struct kv_reader *r, uint64_t ino, enum fs_seek what,
	    uint64_t *offset)
{
	CLEANUP(inode_deinit) struct inode inode = {};
	int rc = inode_get_file(r, ino, &inode);

	if (rc == 0) {
		uint64_t size = inode.attr.size;

		rc = *offset < size && inode.stored < size
			     ? search_file(r, &inode, what, offset)
			     : fs_seek_dense(size, what, offset);
	}
	return rc;
}
