/* SPDX-License-Identifier: Apache-2.0 */
/* capacity.h - the limits of the tree that an administrator can change.
 *
 * FS_OP_LIMITS has an encoded struct fs_capacity as `data`, in which 0 keeps a
 * limit as it is. EINVAL: a limit is outside its bounds (base/limits.h).
 *
 * A limit may be below the present use. It only ever refuses growth. */
#ifndef FS_TREE_CAPACITY_H
#define FS_TREE_CAPACITY_H

#include "kv/batch.h"

struct fs_capacity {
	uint64_t file_bytes; /* stored in one file */
	uint64_t bytes;	     /* stored in the whole tree */
	uint64_t inodes;
};

void fs_capacity_encode(const struct fs_capacity *capacity, struct buffer *out);
/* Read the limits in force. Errors as for fs_getattr() of the root. */
MUST_USE int fs_capacity(struct kv_reader *r, struct fs_capacity *capacity);

#endif
