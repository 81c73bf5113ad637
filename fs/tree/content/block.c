/* SPDX-License-Identifier: Apache-2.0 */
/* block.c - writes the content of files. */
#include "fs/tree/content/block.h"

#include <string.h>

#include "fs/tree/content/chunk.h"
#include "fs/tree/history/history_piece.h"
#include "fs/tree/records/key.h"

enum { BLOCKS_A_WRITE = LIMIT_WRITE_BYTES / LIMIT_BLOCK_BYTES + 1 };

/* One write, split at the boundaries of blocks. */
struct span {
	uint64_t offset;
	struct bytes data;
	uint64_t first; /* number of the first block in the file */
	uint64_t count;
	size_t had[BLOCKS_A_WRITE]; /* size of each block before the write */
};

static struct span span_of(uint64_t offset, struct bytes data)
{
	uint64_t first = offset / LIMIT_BLOCK_BYTES;
	uint64_t last = (offset + data.size - 1) / LIMIT_BLOCK_BYTES;

	CHECK(data.size > 0 && last - first < BLOCKS_A_WRITE);
	return (struct span){.offset = offset,
			     .data = data,
			     .first = first,
			     .count = last - first + 1};
}

/* Return the offset in block i of the span where its bytes begin. */
static size_t span_from(const struct span *s, uint64_t i)
{
	return i == 0 ? s->offset % LIMIT_BLOCK_BYTES : 0;
}

static size_t span_to(const struct span *s, uint64_t i)
{
	uint64_t end = s->offset + s->data.size;
	uint64_t start = (s->first + i) * LIMIT_BLOCK_BYTES;

	return end - start < LIMIT_BLOCK_BYTES ? (size_t)(end - start)
					       : LIMIT_BLOCK_BYTES;
}

static struct bytes span_bytes(const struct span *s, uint64_t i)
{
	size_t from = span_from(s, i);
	uint64_t at = (s->first + i) * LIMIT_BLOCK_BYTES + from - s->offset;

	return bytes_of(s->data.data + at, span_to(s, i) - from);
}

/* --- Checking: what the write adds ---------------------------------------- */

static int check_length(struct change *c, const struct inode *inode,
			uint64_t end)
{
	int rc;

	if (c->at->level >= FS_LEVEL_LARGEST_OFFSET && end > INT64_MAX) {
		return -EFBIG; /* the kernel cannot foresee this of an append */
	}
	if (c->at->level >= LEVEL_SPARSE || end <= inode->attr.size ||
	    end <= LIMIT_INLINE_BYTES) {
		return 0;
	}
	rc = change_counters(c);
	if (rc != 0) {
		return rc;
	}
	return end > c->counters.file_bytes_max ? -EFBIG : 0;
}

/* Fill in the present sizes of the blocks of the span. */
static int span_had(struct kv_reader *r, const struct inode *inode, bool cut,
		    struct span *s)
{
	struct chunk chunk = {};
	size_t inlined = inode->in_blocks ? 0 : inode_content(inode).size;
	int rc = 0;

	if (cut) {
		return 0;
	}
	for (uint64_t i = 0; i < s->count && rc == 0; i++) {
		uint64_t n = s->first + i;

		if (!inode->in_blocks) {
			s->had[i] = n == 0 ? inlined : 0;
			continue;
		}
		if (i == 0 || n % CHUNK_BLOCKS == 0) {
			rc = chunk_get(r, inode, n / CHUNK_BLOCKS, &chunk);
		}
		if (rc == 0) {
			rc = block_size(r, &chunk, n % CHUNK_BLOCKS,
					&s->had[i]);
		}
	}
	return rc;
}

static size_t span_has(const struct span *s, uint64_t i)
{
	size_t to = span_to(s, i);

	return to > s->had[i] ? to : s->had[i];
}

static uint64_t span_adds(const struct span *s)
{
	uint64_t more = 0;

	for (uint64_t i = 0; i < s->count; i++) {
		more += span_has(s, i) - s->had[i];
	}
	return more;
}

int content_measure_write(struct kv_reader *r, const struct inode *inode,
			  uint64_t offset, size_t size, uint64_t *bytes)
{
	struct span span = span_of(offset, (struct bytes){.size = size});
	int rc = span_had(r, inode, false, &span);

	*bytes = span_adds(&span);
	return rc;
}

/* -EFBIG: with the write, the file would have too many bytes or too many
 * chunks. stored: its bytes before the write. */
static int check_stored(struct change *c, const struct inode *inode,
			uint64_t stored, const struct span *s)
{
	uint64_t first = s->first / CHUNK_BLOCKS;
	uint64_t last = (s->first + s->count - 1) / CHUNK_BLOCKS;
	struct chunk_list list;
	struct chunk chunk;
	size_t count = 0;
	int rc = 0;

	if (c->at->level < LEVEL_SPARSE) {
		return 0;
	}
	/* A file may be above a limit that was lowered. It only cannot grow. */
	if (stored + span_adds(s) > c->counters.file_bytes_max &&
	    stored + span_adds(s) > inode->stored) {
		return -EFBIG;
	}
	list.count = 0;
	for (uint64_t n = first; n <= last && rc == 0; n++) {
		rc = chunk_get(c->r, inode, n, &chunk);
		count += chunk.id == 0 ? 1 : 0;
	}
	if (rc == 0 && count > 0 && stored > 0) {
		rc = chunk_find(c->r, inode, 0, &list);
	}
	return rc == 0 && list.count + count > LIMIT_FILE_CHUNKS ? -EFBIG : rc;
}

/* Find by how much the write changes the padding of the file. Only a quota judges
 * that. What a cut frees is left out. */
static int span_padding(struct change *c, const struct inode *inode, bool cut,
			const struct span *s, int64_t *bytes)
{
	uint64_t inlined = cut ? 0 : inode_content(inode).size;
	struct chunk chunk = {.id = inlined > 0, .stored = inlined};
	int rc = 0;

	*bytes = s->first >= CHUNK_BLOCKS ? (int64_t)chunk_padding(&chunk) : 0;
	for (uint64_t i = 0; i < s->count && rc == 0; i++) {
		uint64_t n = s->first + i;

		if (i == 0 || n % CHUNK_BLOCKS == 0) {
			chunk = (struct chunk){
				.stored = n < CHUNK_BLOCKS ? inlined : 0};
			if (!cut && inode->in_blocks) {
				rc = chunk_get(c->r, inode, n / CHUNK_BLOCKS,
					       &chunk);
			}
			chunk.id = 1; /* only a chunk with an id has padding */
		}
		chunk.stored += span_has(s, i) - s->had[i];
		if (i + 1 == s->count || (n + 1) % CHUNK_BLOCKS == 0) {
			*bytes += (int64_t)(chunk_padding(&chunk) -
					    chunk.padding);
		}
	}
	return rc;
}

/* --- Staging -------------------------------------------------------------- */

/* Stage block i of the span. The chunk may have an older version of it. */
static int block_write(struct change *c, const struct chunk *chunk,
		       const struct span *s, uint64_t i, struct buffer *scratch)
{
	struct bytes bytes = span_bytes(s, i);
	size_t from = span_from(s, i);
	size_t size = span_has(s, i);
	struct key key;
	struct bytes at = key_pair(&key, KEY_BLOCK, chunk->id,
				   (s->first + i) % CHUNK_BLOCKS);

	if (bytes.size < size) {
		buffer_reset(scratch);
		if (s->had[i] > 0) {
			int rc = kv_get(c->r, at, scratch);

			if (rc != 0) {
				return record_error(rc);
			}
		}
		if (size > scratch->size) {
			size_t more = size - scratch->size;

			memset(buffer_reserve(scratch, more), 0, more);
			buffer_grow(scratch, more);
		}
		memcpy(scratch->data + from, bytes.data, bytes.size);
		bytes = buffer_bytes(scratch);
	}
	kv_put(c->b, at, bytes);
	return 0;
}

static int span_write(struct change *c, struct inode *inode,
		      const struct span *s)
{
	CLEANUP(buffer_deinit) struct buffer scratch = {};
	struct chunk chunk = {};
	int rc = 0;

	for (uint64_t i = 0; i < s->count && rc == 0; i++) {
		uint64_t n = s->first + i;

		if (i == 0 || n % CHUNK_BLOCKS == 0) {
			rc = chunk_get(c->r, inode, n / CHUNK_BLOCKS, &chunk);
			if (rc != 0) {
				break;
			}
			if (chunk.id == 0) {
				history_piece_before_new_chunk(
					c, inode, n / CHUNK_BLOCKS);
				chunk.id = change_draw(c);
			}
		}
		if (s->offset < inode->attr.size) {
			history_piece_before_write(c, inode, chunk.id, n);
		}
		rc = block_write(c, &chunk, s, i, &scratch);
		chunk.stored += span_has(s, i) - s->had[i];
		if (i + 1 == s->count || (n + 1) % CHUNK_BLOCKS == 0) {
			chunk_put(c, inode, n / CHUNK_BLOCKS, &chunk);
		}
	}
	return rc;
}

/* The inline content becomes the first block. */
static void leave_inline(struct change *c, struct inode *inode)
{
	struct bytes content = inode_content(inode);
	struct chunk chunk = {.stored = content.size};
	struct key key;

	inode->in_blocks = true;
	if (content.size > 0) {
		chunk.id = change_draw(c);
		kv_put(c->b, key_pair(&key, KEY_BLOCK, chunk.id, 0), content);
		chunk_put(c, inode, 0, &chunk);
		inode_content_resize(inode, 0);
	}
}

static int write_inline(struct change *c, struct inode *inode, bool cut,
			uint64_t offset, struct bytes data)
{
	size_t end = (size_t)offset + data.size;
	size_t had = cut ? 0 : inode_content(inode).size;
	size_t size = end > had ? end : had;
	uint8_t *content;
	uint64_t keys;
	int rc = change_charge(c, inode, size);

	if (rc == 0 && inode->in_blocks) {
		rc = content_detach(c, inode, &keys);
	}
	if (rc != 0) {
		return rc;
	}
	inode_content_resize(inode, had);
	content = inode_content_resize(inode, size);
	memcpy(content + offset, data.data, data.size);
	return 0;
}

static int write_blocks(struct change *c, struct inode *inode, bool cut,
			uint64_t offset, struct bytes data)
{
	struct span span = span_of(offset, data);
	uint64_t stored = cut ? 0 : inode->stored;
	int64_t padding_bytes = 0;
	uint64_t keys;
	int rc = change_counters(c); /* a chunk may need an id */

	if (rc == 0) {
		rc = span_had(c->r, inode, cut, &span);
	}
	if (rc == 0) {
		rc = check_stored(c, inode, stored, &span);
	}
	if (rc == 0 && inode->attr.quota != 0) {
		rc = span_padding(c, inode, cut, &span, &padding_bytes);
	}
	if (rc == 0) {
		rc = change_charge_padded(c, inode, stored + span_adds(&span),
					  padding_bytes);
	}
	if (rc == 0) {
		rc = cut ? content_detach(c, inode, &keys)
			 : history_share_before_change(c, inode);
	}
	if (rc != 0) {
		return rc;
	}
	if (!inode->in_blocks) {
		leave_inline(c, inode);
	}
	return span_write(c, inode, &span);
}

int content_write(struct change *c, struct inode *inode, bool cut,
		  uint64_t offset, struct bytes data)
{
	uint64_t end = offset + data.size;
	int rc;

	if (data.size == 0) {
		return cut ? content_cut(c, inode, 0) : 0;
	}
	rc = check_length(c, inode, end);
	if (rc != 0) {
		return rc;
	}
	if (cut) {
		change_note_emptying(c, inode);
	}
	rc = end <= LIMIT_INLINE_BYTES && (cut || !inode->in_blocks)
		     ? write_inline(c, inode, cut, offset, data)
		     : write_blocks(c, inode, cut, offset, data);
	if (rc == 0 && (cut || end > inode->attr.size)) {
		inode->attr.size = end;
	}
	return rc;
}
