/* SPDX-License-Identifier: Apache-2.0 */
/* copy.h - turns the steps of copy_step.h into operations, which fill a staging
 * directory and finally put its content in place (fs/tree/ops/staging.h). Pure.
 *
 * If the path is a directory, the staging directory stands for it. Otherwise
 * the staging directory gets one name, and is merged into the directory above.
 *
 * Call copy_take() for each step. After BEGIN, propose copy_stage_op(). Other steps
 * go to the queue, whose operations the caller proposes. It calls copy_commit_op()
 * only when the queue is empty, so no operation of a step can follow the commit. */
#ifndef FS_SERVER_COPY_COPY_H
#define FS_SERVER_COPY_COPY_H

#include "fs/server/copy/step_queue.h"

/* It begins as all zeros. */
struct copy {
	bool sets_rights; /* of a directory that exists; set by the caller */
	uint64_t staging; /* 0: it has not been made yet */
	struct step_queue queue;

	uint64_t target;
	uint64_t quota; /* of target; 0: none */
	bool is_quota_top;
	bool sets_limits; /* the commit gives these to target */
	struct usage_part limits;
	char path[LIMIT_PATH_BYTES];	 /* of target */
	char name[LIMIT_NAME_BYTES + 1]; /* to merge into target; or "" */
	uint64_t old_count;		 /* names in target at the COMMIT */
	size_t top_count;		 /* names at depth 1 */
	struct copy_step begin;
	uint32_t made_count; /* depths at which a step has made an inode */
};

void copy_deinit(struct copy *c);
/* The queue must have room. A BEGIN is lent until copy_staged(), and looks its path
 * up in r, with the errors of fs_resolve(). -EINVAL: the step is out of order; -E2BIG:
 * too many names; -EISDIR, -ENOTDIR: the path has the other type; -EBUSY: at the
 * COMMIT, the directory no longer has its path. */
[[nodiscard]] int copy_take(struct copy *c, struct kv_reader *r,
			    const struct copy_step *step);
/* The staging directory joins the quota of the target. */
struct fs_op copy_stage_op(const struct copy *c);
/* That operation has made this directory. */
void copy_staged(struct copy *c, uint64_t staging);
struct fs_op copy_commit_op(const struct copy *c);

#endif
