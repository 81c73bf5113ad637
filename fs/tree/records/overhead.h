/* SPDX-License-Identifier: Apache-2.0 */
/* overhead.h - counts the records that a file needs besides its inode, one name
 * and its content, from FS_LEVEL_CONDITIONS on.
 *
 *   OV1  Each further name of a file counts as an inode, as on tmpfs.
 *   OV2  A chunk counts as at least LIMIT_CHUNK_BYTES_MIN. The difference to
 *        its size is its padding. It pays for the keys of up to CHUNK_BLOCKS
 *        blocks, each of which may have a single byte.
 *   OV3  counters.overhead is the sum of both over the inodes below
 *        counters.counted_below.
 *
 * A tree from a lower level has not counted them. The leader proposes
 * FS_OP_COUNT, which counts the next inodes, until all are done. Only then does
 * the overhead count against the limits. A limit that it would fill is raised by
 * as much, so the tree keeps the room that it had. From FS_LEVEL_HARD_MOUNTS on, so
 * is one that it would nearly fill. */
#ifndef FS_TREE_RECORDS_OVERHEAD_H
#define FS_TREE_RECORDS_OVERHEAD_H

#include "fs/tree/change.h"

/* The overhead of inode changes by these numbers. This is never refused; a failure
 * of the store is left in c->failure. */
void overhead_add(struct change *c, const struct inode *inode, int64_t links,
		  int64_t padding_bytes);
/* Add the overhead of the inode with this key and record to *sum. *keys grows by
 * the number of further keys read. 0, or a negative errno (record.h). */
[[nodiscard]] int overhead_measure(struct kv_reader *r, struct bytes key,
				   struct bytes record, struct usage_part *sum,
				   uint64_t *keys);

/* Count the next inodes, if any are left. This changes only c->counters, and is
 * never refused. */
[[nodiscard]] int op_count(struct change *c);
void overhead_gc(const struct kv_gc *t);

#endif
