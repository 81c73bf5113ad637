/* SPDX-License-Identifier: Apache-2.0 */
/* quota.h - the limits of a directory and what counts against them, from
 * FS_LEVEL_QUOTAS on. This works as a project quota of XFS does.
 *
 * A quota has a number. The limited directory is its top. An inode inherits the
 * number of its directory when it is made, and keeps it until it is purged. So an
 * operation finds its quota without following any parents, and an inode without a
 * number costs no further read, write or byte.
 *
 *   QU1  An inode is charged to the quota whose number it has, unless it is the top.
 *        Each of its names is in a directory with that number. So quotas do not nest.
 *   QU2  `used` is what the inodes that are charged to the quota add to
 *        counters_total(), plus their excess (orphan_count.h, OC3).
 *   QU3  The record exists as long as an inode has its number, and counts those
 *        inodes. So the limits hold for open files after their directory is gone.
 *   QU4  `top` is the only top with that number, or has been purged. It has a copy
 *        of the limits, by which the history keeps them.
 *   QU5  An operation is refused if it makes `used` grow beyond a limit plus its own
 *        allowance. A limit may be below the present use.
 *
 * Functions return 0 or a negative errno (record.h). */
#ifndef FS_TREE_RECORDS_QUOTA_H
#define FS_TREE_RECORDS_QUOTA_H

#include "fs/tree/tree.h"

struct change;
struct inode;

struct fs_quota {
	uint64_t number;
	uint64_t top;
	struct usage_part max; /* 0: there is no such limit */
	struct usage_part used;
	uint64_t member_count;
};

/* --- Reading -------------------------------------------------------------- */

/* Get the quota that ino is in, or is the top of. -ENODATA: there is none. Other
 * errors as for fs_getattr(). */
[[nodiscard]] int fs_quota_of(struct kv_reader *r, uint64_t ino,
			      struct fs_quota *quota);
/* Get the limits from the top itself. Only this works in an old tree. */
[[nodiscard]] int fs_quota_limits(struct kv_reader *r, uint64_t top,
				  struct usage_part *max);
/* Visit all quotas, until visit returns false. */
[[nodiscard]] int fs_quota_each(struct kv_reader *r,
				bool (*visit)(void *context,
					      const struct fs_quota *quota),
				void *context);
/* Get the bytes that are charged for an inode, without its overhead (overhead.h). */
[[nodiscard]] int fs_quota_charge(struct kv_reader *r, uint64_t ino,
				  struct fs_attr *attr, uint64_t *bytes);
/* Return the number of the quota that an inode is charged to (QU1), or 0. */
uint64_t fs_quota_charged(const struct fs_attr *attr);
/* Decode a record that a scan of KEY_QUOTA found. -EUCLEAN: damaged. */
[[nodiscard]] int quota_decode(struct bytes key, struct bytes value,
			       struct fs_quota *quota);

/* Measure what the quota gets back once the old content in its staging directories has been
 * freed (staging_quota.c). r must not change. */
[[nodiscard]] int fs_quota_retired(struct kv_reader *r, uint64_t number,
				   struct usage_part *freed);

/* --- Changing ------------------------------------------------------------- */

/* The quota stays in c->quota, as the counters do. It is staged by quota_stage(), or
 * when another one is needed. So an operation that can still be refused may use only
 * one. A failure of the store is left in c->failure. */

/* -ENOSPC: so much more for this inode would violate QU5. */
[[nodiscard]] int quota_require_room(struct change *c,
				     const struct inode *inode,
				     struct usage_part more);
/* What inode is charged changes by these numbers. This is never refused. */
void quota_add(struct change *c, const struct inode *inode, int64_t bytes,
	       int64_t inodes);
/* The same for the quota with this number; 0: there is none. */
void quota_add_to(struct change *c, uint64_t number, int64_t bytes,
		  int64_t inodes);
/* inode has been made (1) or purged (-1). */
void quota_count_member(struct change *c, const struct inode *inode, int sign);
/* Make the empty directory the top of a new quota. Call change_counters() first. */
void quota_begin(struct change *c, struct inode *dir);
/* Take the top and the limits of its quota from this directory (QU4). */
void quota_set_top(struct change *c, const struct inode *dir);
void quota_stage(struct change *c);

#endif
