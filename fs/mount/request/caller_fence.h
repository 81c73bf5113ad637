/* SPDX-License-Identifier: Apache-2.0 */
/* caller_fence.h - gives each request its caller fence.
 *
 * A caller fence names the locks of the runs to which a process belongs
 * (enrollments.h). request_propose() adds it to each change, and it is judged when
 * the entry is applied (fs/tree/tree.h). So the result is right however late a
 * proposal arrives, and whatever this node knows of its session. */
#ifndef FS_MOUNT_REQUEST_CALLER_FENCE_H
#define FS_MOUNT_REQUEST_CALLER_FENCE_H

#include "fs/mount/request/request.h"

/* Return 0 if the handle holds the lock, or the error of RAFTFS_RUN_ENROLL. */
int caller_fence_check_lock(struct mount *m, struct fs_run_lock lock);
/* The lock of this handle was freed by RAFTFS_RUN_END, or the handle is being
 * released. */
void caller_fence_end(struct mount *m, uint64_t handle);

/* Return the fence of r. The first call finds it, so a request whose caller may
 * exit before the reply calls this when it arrives. */
const struct fs_caller_fence *caller_fence_of(struct request *r);
/* r only gives up what its caller holds, as an unlock does. So it has no fence. */
void caller_fence_waive(struct request *r);
/* Does the newest applied state show that a change of r would be refused? */
bool caller_fence_is_lost(struct request *r);
/* A change of r has failed with EIO. Log it, if the fence is the cause. */
void caller_fence_explain(struct request *r);

/* Could one more handle keep the fence of r at this moment? */
bool caller_fence_has_room(struct request *r);

/* Both functions below return 0, or EMFILE if the fence cannot be kept
 * (handle_fence.h, HF3). r must fail then. */

/* The truncation that r is about to defer in the handle gets the fence of r. */
[[nodiscard]] int caller_fence_defer_truncation(struct request *r,
						struct handle *handle);
/* r opens r->handle or fills pages through it, so its caller may store into a
 * shared memory map of the file. */
[[nodiscard]] int caller_fence_expect_stores(struct request *r);
/* Has a run lost its lock that may store into the file of r (handle_fence.h, HF2)? */
bool caller_fence_refuses_stores(const struct request *r);

/* r is a write-back. It begins before its fence is found, and ends before its
 * reply. */
void caller_fence_begin_write_back(struct handles *h, struct request *r);
void caller_fence_end_write_back(struct handles *h, struct request *r);
/* May a write-back in progress have this lock in its fence? */
bool caller_fence_is_writing_back(struct handles *h, struct fs_run_lock lock);

#endif
