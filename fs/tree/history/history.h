/* SPDX-License-Identifier: Apache-2.0 */
/* history.h - keeps old versions while operations are applied.
 *
 * The history is an undo log. The first change of an inode or a name in an
 * interval (revision_reader.h) saves its old record as a version. Later changes
 * in that interval cost two reads, and what was made in it needs no version.
 * Operations take no part in this: they stage through a batch that watches
 * their keys.
 *
 * Blocks are not copied into a version. It shares the chunk of its file, and
 * inherits that when the file is emptied or purged. So removing a file writes
 * little, however full the disk is. Only a change in place needs a copy.
 *
 * The history never refuses an operation and does not count against the limits
 * of the tree. An entry that takes it above its own limit drops as much of the
 * oldest as it has added, from the owner who has most (history_owner.h).
 *
 * Functions return 0, -EIO or -EUCLEAN (record.h). */
#ifndef FS_TREE_HISTORY_HISTORY_H
#define FS_TREE_HISTORY_HISTORY_H

#include "fs/tree/change.h"
#include "fs/tree/history/history_record.h"
#include "fs/tree/records/ledger.h"

/* The history during one operation. */
struct history {
	struct kv_batch watched; /* replaces change.b */
	struct kv_batch *b;
	struct change *c;
	struct history_summary summary; /* valid after history_load() */
	struct history_summary stored;
	bool is_loaded;
	bool wants_cut;
	struct ledger owners; /* valid after history_owner_load() */
	bool has_loaded_owners;
	unsigned disowned_count; /* versions that could not be evicted */
	int rc;			 /* the first failure while staging */
};

/* --- history.c ------------------------------------------------------------ */

/* Run an operation and return its error. From FS_LEVEL_HISTORY on, c->history
 * is set meanwhile, and c->b is watched. */
[[nodiscard]] int history_apply(struct change *c,
				int (*operation)(struct change *c));
/* Begin a new interval with this operation, so that it can be undone. Call it
 * before anything is staged. */
void history_cut(struct change *c);
[[nodiscard]] int history_load(struct history *h);
/* Save the stored state of an object, unless this interval has done so. next: the
 * record that replaces that of a name; else it may be empty. */
[[nodiscard]] int history_keep(struct history *h, struct bytes object,
			       struct bytes next);
/* Give an object that has no records a version of this interval, in place of an
 * earlier one. */
[[nodiscard]] int history_keep_bare(struct history *h, struct bytes object,
				    uint32_t owner);

/* --- history_share.c ------------------------------------------------------ */

/* Call one of these when the operation can no longer be refused, before blocks
 * of inode are changed, or before all of them are removed. If versions need
 * chunk 0, the first gives inode a copy and the second takes it away. */
[[nodiscard]] int history_share_before_change(struct change *c,
					      struct inode *inode);
[[nodiscard]] int history_share_before_detach(struct change *c,
					      struct inode *inode);
/* Share the chunk of inode with its version of the newest revision. */
[[nodiscard]] int history_share_add(struct history *h,
				    const struct inode *inode);
/* This version of an inode is being dropped. Free the share that it owns. */
[[nodiscard]] int history_share_drop(struct history *h, uint64_t revision,
				     struct bytes body);

/* --- history_expiry.c ----------------------------------------------------- */

/* Drop the oldest version of an object that has one. */
[[nodiscard]] int history_expiry_drop(struct history *h, struct bytes object);
/* Remove the body of this version of a file, and its owner. *count grows if it
 * had a body. */
[[nodiscard]] int history_expiry_blank(struct history *h, struct bytes object,
				       uint64_t revision, uint64_t *count);
/* The object now has `count` versions. Enforce the limit on their number. */
[[nodiscard]] int history_expiry_trim(struct history *h, struct bytes object,
				      uint64_t count);
/* Free space for what the operation has added. */
[[nodiscard]] int history_expiry_make_space(struct history *h);
/* Propose FS_OP_EXPIRE if it has something to do. */
void history_expiry_gc(const struct kv_gc *t);
[[nodiscard]] int op_expire(struct change *c);
[[nodiscard]] int op_forget(struct change *c);

#endif
