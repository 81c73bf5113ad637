/* SPDX-License-Identifier: Apache-2.0 */
/* chunk.h - chunks, each of which holds CHUNK_BLOCKS blocks of a file (block.h
 * explains why).
 *
 * Chunk 0 is described in the inode, and each other chunk in a record of its
 * own. A detached chunk has a record of another kind and belongs to no file. */
#ifndef FS_TREE_CONTENT_CHUNK_H
#define FS_TREE_CONTENT_CHUNK_H

#include "fs/tree/change.h"

struct chunk {
	uint64_t id;	  /* 0: the chunk has no blocks */
	uint64_t stored;  /* sum of the sizes of its blocks (T6) */
	uint64_t padding; /* as chunk_get() found it */
};

/* Return the padding that the chunk has with its present size (overhead.h). */
uint64_t chunk_padding(const struct chunk *chunk);

/* Get chunk n of inode. If there is none, all fields are 0. */
[[nodiscard]] int chunk_get(struct kv_reader *r, const struct inode *inode,
			    uint64_t n, struct chunk *chunk);
void chunk_put(struct change *c, struct inode *inode, uint64_t n,
	       const struct chunk *chunk);
/* List the numbers of the chunks from `from` on, in ascending order. */
struct chunk_list {
	size_t count;
	uint64_t numbers[LIMIT_FILE_CHUNKS];
};
[[nodiscard]] int chunk_find(struct kv_reader *r, const struct inode *inode,
			     uint64_t from, struct chunk_list *list);
enum { CHUNK_RECORD_BYTES = 24 };
/* Encode the record of a chunk. The result points into value. */
struct bytes chunk_record(uint8_t value[CHUNK_RECORD_BYTES],
			  const struct chunk *chunk);
/* Decode a record that a scan of KEY_CHUNK found. -EUCLEAN: damaged. */
[[nodiscard]] int chunk_of_record(struct bytes value, struct chunk *chunk);
/* Detach chunk n from inode; it has at most `blocks` blocks. Return the number
 * of keys touched. */
uint64_t chunk_detach(struct change *c, struct inode *inode, uint64_t n,
		      const struct chunk *chunk, uint64_t blocks);
/* The same for a chunk that neither a file nor the history has any more. */
uint64_t chunk_free(struct kv_batch *b, const struct chunk *chunk,
		    uint64_t blocks);
/* Delete the blocks of a detached chunk and its record. *keys grows by the
 * number of keys touched. */
[[nodiscard]] int chunk_purge(struct kv_batch *b, uint64_t id, uint64_t *keys);

/* Get block n of a chunk; it is empty if it does not exist. */
[[nodiscard]] int block_get(struct kv_reader *r, const struct chunk *chunk,
			    uint64_t n, struct buffer *block);
[[nodiscard]] int block_size(struct kv_reader *r, const struct chunk *chunk,
			     uint64_t n, size_t *size);

/* Append size bytes of a regular file from offset on. The range must lie within
 * the size of the file. */
[[nodiscard]] int content_read(struct kv_reader *r, const struct inode *inode,
			       uint64_t offset, size_t size,
			       struct buffer *out);

#endif
