/* SPDX-License-Identifier: Apache-2.0 */
/* counters.h - the record with the usage and the limits of the whole tree.
 *
 * usage.bytes_used is the sum of what all inodes are charged (inode.h, T3), and
 * usage.inodes_used is the number of inodes that have a name. From
 * FS_LEVEL_CONDITIONS on, two more parts count against the limits. An entry
 * writes the record only if it changes it. */
#ifndef FS_TREE_RECORDS_COUNTERS_H
#define FS_TREE_RECORDS_COUNTERS_H

#include "fs/tree/tree.h"

constexpr uint64_t COUNTERS_ALL = UINT64_MAX;

struct counters {
	uint64_t next;		 /* the next inode number or chunk id */
	uint64_t file_bytes_max; /* at least LIMIT_INLINE_BYTES */
	struct fs_usage usage;
	struct usage_part orphans;  /* orphan_count.h */
	struct usage_part overhead; /* overhead.h */
	uint64_t counted_below;	    /* an inode number, or COUNTERS_ALL */
	bool has_quotas;	    /* false: there never was one (quota.h) */
};

/* Set the values of a new tree: no usage, and the limits of limits.h. */
void counters_init(struct counters *counters);
/* Return the limits, and all that counts against them. */
struct fs_usage counters_total(const struct counters *counters);
/* -ESTALE: the tree does not exist yet. */
[[nodiscard]] int counters_get(struct kv_reader *r, struct counters *counters);
void counters_put(struct kv_batch *b, const struct counters *counters);

#endif
