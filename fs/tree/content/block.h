/* SPDX-License-Identifier: Apache-2.0 */
/* block.h - the content of a regular file.
 *
 * A file of up to LIMIT_INLINE_BYTES keeps its content in the inode record, so
 * a write changes one key. A longer file keeps it in blocks of
 * LIMIT_BLOCK_BYTES, and CHUNK_BLOCKS blocks form a chunk. A block is stored up
 * to the last byte that was written to it; missing bytes read as zeros.
 *
 * Why chunks: a file of 1 GiB has 32,768 blocks. One log entry must not have to
 * delete them all when the file is truncated, and they must not reappear when
 * the file grows again. So the keys of blocks contain the id of their chunk,
 * not the inode number. A truncation detaches whole chunks by removing their
 * ids from the file (128 keys for 1 GiB), and PURGE deletes the blocks later.
 * Only in the chunk that contains the new end are blocks deleted one by one. A
 * chunk that is written after the truncation gets a new id and begins empty.
 *
 *   T5  No block lies beyond the end of its file, and no block is empty.
 *   T6  The size of a chunk is the sum of the sizes of its blocks. The stored
 *       bytes of a file (inode.h, T2) are the sum over its chunks, or the size
 *       of the inline content.
 *
 * A write of 1 MiB touches at most 33 blocks in 2 chunks.
 *
 * The length of a file is limited only by off_t. Its stored bytes are limited
 * (file_bytes_max), and so is the number of its chunks (LIMIT_FILE_CHUNKS):
 * truncating a sparse file with a few bytes in each of many chunks must not
 * take longer than truncating a full one. */
#ifndef FS_TREE_CONTENT_BLOCK_H
#define FS_TREE_CONTENT_BLOCK_H

#include "fs/tree/change.h"

enum {
	CHUNK_BLOCKS = 256,
	CHUNK_BYTES = CHUNK_BLOCKS * LIMIT_BLOCK_BYTES,
	/* From this level on, file_bytes_max limits the stored bytes of a file.
	 * At lower levels it limits the length, holes included. */
	LEVEL_SPARSE = 2,
	/* A chunk with at most this many blocks is deleted at once instead of
	 * being detached. */
	CHUNK_BLOCKS_SMALL = 33,
};

static_assert((int)CHUNK_BLOCKS <= (int)LIMIT_PURGE_BLOCKS,
	      "a PURGE frees at least one chunk");

/* Write data at offset; with cut, truncate the file to size 0 first. Both are
 * checked together: after -EFBIG or -ENOSPC nothing is staged. *inode is
 * changed in memory, including its size; the caller puts it. */
[[nodiscard]] int content_write(struct change *c, struct inode *inode, bool cut,
				uint64_t offset, struct bytes data);
/* Get by how many bytes content_write() without cut would make the file grow. */
[[nodiscard]] int content_measure_write(struct kv_reader *r,
					const struct inode *inode,
					uint64_t offset, size_t size,
					uint64_t *bytes);
/* Set the size. Truncated content is removed; an extension is a hole. -EFBIG:
 * too long. */
[[nodiscard]] int content_cut(struct change *c, struct inode *inode,
			      uint64_t size);
/* Remove all content of inode but keep its size. *keys grows by the number of
 * keys touched. */
[[nodiscard]] int content_detach(struct change *c, struct inode *inode,
				 uint64_t *keys);

#endif
