/* SPDX-License-Identifier: Apache-2.0 */
/* copy_keep.h - finds the locked files that a copy (copy.h) would replace by equal
 * ones, and gives each an extra link for its commit (fs/tree/ops/staging_keep.h).
 *
 * This runs when the copy is complete, so it also finds what was locked meanwhile.
 * A file that cannot be read or linked is skipped, and is then replaced. */
#ifndef FS_SERVER_COPY_COPY_KEEP_H
#define FS_SERVER_COPY_COPY_KEEP_H

#include "fs/server/copy/locked_walk.h"

/* It begins as all zeros. */
struct copy_keep {
	uint64_t links_dir; /* has the extra links; 0: not made yet */
	uint64_t
		limited_target; /* set by the caller if the target has a quota */
	struct buffer claims;
	struct buffer links; /* those proposed in this search, by number */
	size_t unanswered_count;

	struct locked_walk walk;
	enum { KEEP_SEARCHING, KEEP_COMPARING, KEEP_LINKING } phase;
	uint64_t size;	 /* of the file that is compared */
	uint64_t offset; /* it is equal up to here */
	char link_name[FS_KEEP_NAME_BYTES];
};

enum copy_keep_progress {
	COPY_KEEP_PAUSES, /* call again, after other work */
	COPY_KEEP_STAGES, /* propose op, and wait for copy_keep_staged() */
	COPY_KEEP_LINKS,  /* propose op, and call copy_keep_linked() later */
	COPY_KEEP_ENDS,
};

/* Begin a search in r, which must not change and is lent until the search has ended
 * and its links are answered. The links of earlier searches stay. */
void copy_keep_begin(struct copy_keep *k, struct kv_reader *r, uint64_t target,
		     uint64_t staging);
void copy_keep_deinit(struct copy_keep *k);
/* op is lent until the next call. A link has a number. */
enum copy_keep_progress copy_keep_next(struct copy_keep *k, struct fs_op *op,
				       uint64_t *number);
void copy_keep_staged(struct copy_keep *k, const struct fs_result *result);
void copy_keep_linked(struct copy_keep *k, uint64_t number,
		      const struct fs_result *result);
/* Add the claims to the REPLACE. They are lent until copy_keep_deinit(). */
void copy_keep_claim(const struct copy_keep *k, struct fs_op *op);

#endif
