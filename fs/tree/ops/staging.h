/* SPDX-License-Identifier: Apache-2.0 */
/* staging.h - staging directories, which let one log entry change many files.
 *
 * A staging directory is a directory that has no name and whose parent is 0.
 * Ordinary operations fill it and empty it, so every entry stays small. What it
 * holds counts against the limits of the tree.
 *
 *   STAGE --> FILLING --EDIT, REPLACE--> RETIRED
 *                |                          |
 *             DISCARD                    DISCARD
 *                `-------> DISCARDED <------'  --DISCARD, once empty--> an orphan
 *
 * EDIT moves its entries into the tree (edits.h). It then holds old content, for open
 * subdirectories. REPLACE exchanges all its entries with those of a target (op_replace.c,
 * staging_keep.h). Only stored logs have that operation.
 * A staging directory can also become a tag (tags/tag.h).
 *
 *   SD1  A directory with links has the parent 0 exactly if it has a record.
 *   SD2  Only a FILLING directory replaces anything, and only a DISCARDED one
 *        is emptied. So a target never gets a part of its new content.
 *   SD3  In a REPLACE, the old entries keep their cookies, and the target continues
 *        above them. So the end of a listing tells with which content it began.
 *   SD4  A staging directory has the quota of the directories into which its entries move
 *        (quota.h), so old and new content count together. The operations that fill it have
 *        an allowance for the old content. If the target of a REPLACE has no quota, the
 *        directory may instead be the top of one, and FS_RIGHTS hands that over.
 *
 * Functions return 0 or a negative errno (record.h). */
#ifndef FS_TREE_OPS_STAGING_H
#define FS_TREE_OPS_STAGING_H

#include "fs/tree/tree.h"

enum {
	/* No operation follows more parents. This is twice the depth of any
	 * path, but programs can nest directories without end. */
	STAGING_DEPTH_MAX = LIMIT_PATH_BYTES,
	/* From FS_LEVEL_CONDITIONS on, a directory that lies so deep in a
	 * discarded one is moved to its top, or to that of its quota, before it is
	 * emptied. Below that level, anything deeper than STAGING_DEPTH_MAX stays. */
	STAGING_LIFT_DEPTH = 64,
};

struct change;
struct inode;

enum staging_state {
	STAGING_FILLING = 1,
	STAGING_RETIRED,
	STAGING_DISCARDED,
	STAGING_TAGGED
};

struct staging {
	uint64_t ino;
	enum staging_state state;
	bool is_tag; /* its STAGE had FS_IN_TAG */
	/* The log entry of the STAGE, or that of the REPLACE or EDIT after one. */
	uint64_t index;
	uint64_t time_ns;
	uint64_t target; /* 0: there was no REPLACE or EDIT */
	bool is_edited;	 /* an EDIT has retired it */
	/* It serves the listings of target with end_above < end <= end_max. */
	union {
		uint64_t end_above;
		uint64_t rival_index; /* while it is FILLING (edits.h, ED4) */
	};
	uint64_t end_max;
};

/* -ECANCELED: ino is not a staging directory (any more). */
[[nodiscard]] int staging_get(struct kv_reader *r, uint64_t ino,
			      struct staging *record);
void staging_put(struct kv_batch *b, const struct staging *record);
/* Remove an empty staging directory. Call change_counters() first. */
void staging_remove(struct change *c, struct inode *directory);
/* Visit all staging directories, until visit returns false. */
[[nodiscard]] int staging_each(struct kv_reader *r,
			       bool (*visit)(void *context,
					     const struct staging *record),
			       void *context);
/* Follow the parents of dir to FS_ROOT or to a staging directory. -ENOENT: dir
 * does not exist; -ELOOP: it is too deep to tell. */
[[nodiscard]] int staging_find_top(struct kv_reader *r, uint64_t dir,
				   uint64_t *top);
/* -EXDEV: dir is not top or below it; -ELOOP: it is too deep to tell. This needs no
 * backlinks, so it answers during their backfill too. */
[[nodiscard]] int staging_require_below(struct kv_reader *r, uint64_t top,
					uint64_t dir);
/* -ECANCELED: dir is neither a DISCARDED directory nor below one. */
[[nodiscard]] int staging_require_discarded(struct kv_reader *r, uint64_t dir);

/* Get the highest cookie of dir before its last REPLACE; 0: there was none. */
[[nodiscard]] int staging_get_boundary(struct kv_reader *r, uint64_t dir,
				       uint64_t *cookie);
void staging_put_boundary(struct kv_batch *b, uint64_t dir, uint64_t cookie);

/* Propose to discard the staging directories that nobody uses, and to empty
 * those that are discarded: at most STAGING_PROPOSALS_PER_GC operations. */
void staging_gc(const struct kv_gc *t);
enum { STAGING_PROPOSALS_PER_GC = 1024 };

/* Verify that each record belongs to a suitable directory, as fs_check()
 * does. */
[[nodiscard]] int staging_check(struct kv_reader *r, struct buffer *problem);

#endif
