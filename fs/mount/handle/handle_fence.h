/* SPDX-License-Identifier: Apache-2.0 */
/* handle_fence.h - the caller fence of changes that reach the daemon without their
 * caller. The open file keeps it for them.
 *
 *   HF1  A deferred truncation has the fence that its open(2) had, even after the
 *        run has ended. Otherwise RAFTFS_RUN_END would let the truncation of a
 *        former lock owner empty the file of the next one.
 *   HF2  The kernel writes dirty pages back through any handle that has the file
 *        mapped. So a write-back has the fences of all handles of its file that
 *        may be mapped, until their runs end.
 *   HF3  Each lock of each use counts as a holding of the user who adds it
 *        (fs/status/local/holdings.h). So the takeover state has room for all.
 *   HF4  Before Linux 6.16, a process can exit while its pages are still on their
 *        way to the daemon. The kernel releases a handle only after the
 *        write-backs through it. So the stores of a run are settled once it has no
 *        handle that may be mapped, and no write-back with its lock is in progress.
 *
 * Any thread. The lock of the handles protects everything here. */
#ifndef FS_MOUNT_HANDLE_HANDLE_FENCE_H
#define FS_MOUNT_HANDLE_HANDLE_FENCE_H

#include "fs/mount/handle/handle.h"
#include "fs/tree/tree.h"

enum handle_fence_use : uint32_t {
	HANDLE_FENCE_TRUNCATION,
	HANDLE_FENCE_MAPS,
};

/* Add to the fence of a handle, which has this id or is about to get it.
 * False: the user may hold no more (HF3), and only a part was added. */
[[nodiscard]] bool handle_fence_add(struct handles *h, struct handle *handle,
				    uint64_t id, enum handle_fence_use use,
				    const struct fs_caller_fence *fence,
				    uint32_t uid);
void handle_fence_of_truncation(struct handles *h, const struct handle *handle,
				struct fs_caller_fence *fence);
/* Append each struct fs_run_lock of HF2. There may be more than a fence has room
 * for, and some may be repeated. */
void handle_fence_list_mapped(struct handles *h, const struct handle *handle,
			      struct buffer *locks);
/* The first condition of HF4. Then ask caller_fence_is_writing_back(). */
bool handle_fence_is_mapped(struct handles *h, struct fs_run_lock lock);
/* The run under the lock of this handle has ended (HF2). */
void handle_fence_end_run(struct handles *h, uint64_t lock_handle);
/* The handle is about to be freed. The lock is held. */
void handle_fence_free_locked(struct handles *h, struct handle *handle);
/* Continue with the records of the takeover state, after handles_restore(). */
void handle_fence_restore(struct handles *h);

#endif
