/* SPDX-License-Identifier: Apache-2.0 */
/* hole.h - makes and measures the holes of a regular file.
 *
 * A hole is whatever a file does not store (block.h). A range begins at `from`
 * and ends before `to`. However long it is, the work is bounded: one record for
 * each of at most LIMIT_FILE_CHUNKS chunks, and the blocks of the two chunks at
 * its ends. */
#ifndef FS_TREE_CONTENT_HOLE_H
#define FS_TREE_CONTENT_HOLE_H

#include "fs/tree/change.h"

/* Make the range read as zeros, and free what need not be stored any more. This
 * is never refused, and the size stays. The caller puts *inode. */
[[nodiscard]] int hole_punch(struct change *c, struct inode *inode,
			     uint64_t from, uint64_t to);
/* The same for the first bytes of the file, but all that is stored after them stays
 * stored, even zeros. */
[[nodiscard]] int hole_punch_start(struct change *c, struct inode *inode,
				   uint64_t bytes);
/* Get a lower bound of the bytes that writing the whole range would add. No
 * block is read, so all bytes of a chunk at an end of the range are assumed to
 * lie inside it. */
[[nodiscard]] int hole_measure(struct kv_reader *r, const struct inode *inode,
			       uint64_t from, uint64_t to, uint64_t *bytes);
/* Move *offset forward over inline content and over chunks that have no hole, at most
 * to the end of the file. */
[[nodiscard]] int hole_skip_stored(struct kv_reader *r,
				   const struct inode *inode, uint64_t *offset);

#endif
