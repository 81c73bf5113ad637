/* SPDX-License-Identifier: Apache-2.0 */
/* capacity.h - the limits of the tree that an administrator can change.
 *
 * FS_OP_LIMITS has an encoded struct fs_capacity as `data`, in which 0 keeps a
 * limit as it is. EINVAL: a limit is outside its bounds (base/limits.h).
 *
 * A limit may be below the present use. It only ever refuses growth. */
#ifndef FS_TREE_CAPACITY_H
#define FS_TREE_CAPACITY_H

#include "kv/store/batch.h"

/* If one of the first three is 0, no history is kept. */
enum fs_history_limit {
	FS_HISTORY_DAYS,
	FS_HISTORY_VERSIONS, /* of one file */
	FS_HISTORY_BYTES,
	FS_HISTORY_INTERVAL, /* in seconds (revision_reader.h) */
	FS_HISTORY_LIMITS,
};
/* This value of FS_HISTORY_BYTES means a tenth of the limit of the tree, and
 * follows that limit when it changes. */
constexpr uint64_t FS_HISTORY_TENTH = UINT64_MAX;

struct fs_capacity {
	uint64_t file_bytes; /* stored in one file */
	uint64_t bytes;	     /* stored in the whole tree */
	uint64_t inodes;
	/* From FS_LEVEL_HISTORY on. Here 0 is a value like any other. */
	uint64_t history[FS_HISTORY_LIMITS];
	bool sets_history[FS_HISTORY_LIMITS]; /* in an operation */
	uint64_t history_bytes_used;	      /* from fs_capacity() */
};

void fs_capacity_encode(const struct fs_capacity *capacity, struct buffer *out);
/* Read the limits in force. Errors as for fs_getattr() of the root. */
[[nodiscard]] int fs_capacity(struct kv_reader *r,
			      struct fs_capacity *capacity);

#endif
