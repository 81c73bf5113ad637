/* SPDX-License-Identifier: Apache-2.0 */
/* kernel_user.h - tells kv which deleted inodes the kernel uses (kv/kv.h,
 * struct kv_user).
 *
 * A bind mount, a working directory or an O_PATH descriptor holds an inode
 * without any request. The daemon knows only that the kernel has not forgotten
 * it.
 *
 *   KU1  A deleted inode is in use while the kernel has it. The kernel is made
 *        to drop the names that it has cached and to end the watches, so it
 *        forgets an inode that nobody holds. There is one exception. If a file
 *        was open when its directory was deleted, and has a name elsewhere, the
 *        directory stays until the kernel evicts the file's old name.
 *   KU2  An inode that was reported as unused is never given to the kernel
 *        again. Some requests can give the kernel an inode. A report covers
 *        only inodes that were deleted before the oldest unanswered request of
 *        that kind began.
 *
 * Any thread. */
#ifndef FS_MOUNT_REQUEST_KERNEL_USER_H
#define FS_MOUNT_REQUEST_KERNEL_USER_H

#include <stdatomic.h>

#include "base/metrics/metric.h"
#include "kv/kv.h"

struct mount;

/* Requests are counted by the epoch in which they began. Each usage scan of kv
 * begins the next epoch, unless requests of the previous one are unanswered. */
struct kernel_user {
	struct kv_user callbacks;
	atomic_uint epoch;
	atomic_uint requests[2];
	uint64_t epoch_index; /* applied before this epoch began */
	uint64_t settled_index;
	struct deleted_files *deleted; /* deleted_files.h */
};

/* After m->inotify is set, and before the first request. */
void kernel_user_start(struct mount *m);
void kernel_user_stop(struct mount *m); /* when no request is served any more */

/* A request of this kind begins. Return a counter for kernel_user_end(), or
 * nullptr. */
atomic_uint *kernel_user_begin(struct kernel_user *u, enum metric_op kind);
void kernel_user_end(atomic_uint *counter); /* after its reply */

#endif
