/* SPDX-License-Identifier: Apache-2.0 */
/* enrollments.h - the processes that have called RAFTFS_RUN_ENROLL, and whose
 * descendants therefore have a caller fence (fs/tree/tree.h).
 *
 *   EN1  A lock covers the descendants of each process that is enrolled with it,
 *        except for those that are enrolled with it themselves.
 *   EN2  It covers only what the enrolled process could kill: processes of the
 *        same user, or of any user if it has CAP_KILL.
 *   EN3  If the ancestors of a caller cannot be found, all locks of its user cover
 *        it. Its changes then fail rather than escape the fence.
 *   EN4  Without enrollments, nothing is read and no lock is taken.
 *   EN5  An enrolled process counts as gone only if the kernel says so, and not because
 *        its file in /proc cannot be opened or read.
 *
 * The daemon owns the table, because the control socket asks too, and is served
 * before the mount is taken over. Any thread; one lock, which is never held while
 * /proc is read.
 *
 * A descriptor would miss renames and new files, and a control group needs privileges. */
#ifndef FS_MOUNT_FENCE_ENROLLMENTS_H
#define FS_MOUNT_FENCE_ENROLLMENTS_H

#include <sys/types.h>

#include "fs/mount/saved/takeover_state.h"
#include "fs/tree/tree.h"

/* Continue with the records of the takeover state, which may be nullptr. */
struct enrollments *enrollments_new(struct takeover_state *state);
void enrollments_free(struct enrollments *e); /* e may be nullptr */

/* Enroll the process of a thread, which waits for this call. A second time
 * changes nothing. Return 0 or a positive errno.
 * ESRCH: /proc does not show the process, or may not show its descendants.
 * ELOOP: they would have more than FS_CALLER_FENCE_MAX locks.
 * EDQUOT: the user has too many enrollments (fs/status/local/holdings.h). */
[[nodiscard]] int enrollments_add(struct enrollments *e,
				  struct fs_run_lock lock, pid_t thread,
				  uint32_t uid);
/* End the enrollments with the lock of this handle. False: there were none. */
bool enrollments_end(struct enrollments *e, uint64_t handle);
bool enrollments_has(struct enrollments *e, uint64_t handle);

/* Get the caller fence of a caller. thread is 0 if it is outside this PID namespace,
 * where no enrolled process has descendants. */
void enrollments_fence(struct enrollments *e, pid_t thread, uint32_t uid,
		       struct fs_caller_fence *fence);

#endif
