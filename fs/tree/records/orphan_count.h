/* SPDX-License-Identifier: Apache-2.0 */
/* orphan_count.h - counts the orphans that are in use against the limits of the
 * tree, from FS_LEVEL_CONDITIONS on.
 *
 * An inode stops counting when it loses its last name (inode.h, T3), because the
 * tree cannot know yet whether a program has it open. When a node reports it as
 * in use, the leader proposes FS_OP_COUNT_ORPHANS, and again with FS_UNUSED when
 * no node does any more. A node may also propose to count what it holds itself. The
 * operation is never refused, so the tree can be above a limit afterwards.
 *
 *   OC1  Only an orphan is counted. Its record has the bytes of its content and
 *        extended attributes, and the part of them that it is not charged.
 *   OC2  counters.orphans is the number of counted orphans and the sum of those
 *        parts. LEDGER_ORPHANS has their number and all their bytes, by the
 *        owner that each had when it was counted.
 *   OC3  From FS_LEVEL_EXCESS on, bytes or an inode that do not fit into their quota
 *        when they are counted are excess. They count against the quota, but are
 *        left out of counters.orphans. So whoever passes the limit of a directory
 *        blocks that directory, and takes no room from the rest of the tree.
 *
 * Functions return 0 or a negative errno (record.h). */
#ifndef FS_TREE_RECORDS_ORPHAN_COUNT_H
#define FS_TREE_RECORDS_ORPHAN_COUNT_H

#include "fs/tree/change.h"

enum { FS_LEVEL_EXCESS = 7 };

struct orphan_count {
	uint8_t excess; /* see orphan_count_in_tree() */
	uint32_t account;
	uint64_t index; /* of the entry since which it is counted */
	uint64_t bytes;
	uint64_t uncharged_bytes;
	uint64_t quota; /* that it is charged to (quota.h), or 0 */
};

/* Decode a record that a scan of KEY_COUNTED found. -EUCLEAN: damaged. */
[[nodiscard]] int orphan_count_decode(struct bytes key, struct bytes value,
				      struct orphan_count *count);

/* Return what it adds to counters.orphans (OC2, OC3). */
struct usage_part orphan_count_in_tree(const struct orphan_count *count);

/* These two do nothing unless ino is counted, and are never refused. */
/* The operation has staged a change of ino. Keep OC1. */
[[nodiscard]] int orphan_count_update(struct change *c, uint64_t ino);
[[nodiscard]] int orphan_count_remove(struct change *c, uint64_t ino);

[[nodiscard]] int op_count_orphans(struct change *c);
/* Propose to count the orphans that are in use, and no others: at most
 * ORPHANS_PER_GC of each kind. */
void orphan_count_gc(const struct kv_gc *t);

#endif
