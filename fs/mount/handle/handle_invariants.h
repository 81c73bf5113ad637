/* SPDX-License-Identifier: Apache-2.0 */
/* handle_invariants.h - executes the invariants of handles, open inodes and
 * truncations (handle.h, truncate_state.h, truncate_order.h).
 *
 * They hold whenever the lock of the handles is free, so they are checked just
 * before it is released. That visits every handle, so only the builds with a
 * sanitizer do it. A breach aborts, as with any CHECK.
 *
 * What the kernel really caches (H3, and H4 beyond its counters) cannot be seen
 * from here. */
#ifndef FS_MOUNT_HANDLE_HANDLE_INVARIANTS_H
#define FS_MOUNT_HANDLE_HANDLE_INVARIANTS_H

#include "fs/mount/handle/handle.h"

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define HANDLE_INVARIANTS_ARE_ON true
#else
#define HANDLE_INVARIANTS_ARE_ON false
#endif

/* Check all handles, and what has changed since the last call. This does nothing
 * while they are restored, or while there are so many that the checks would slow
 * a test down. The lock is held. */
void handle_invariants_check(struct handles *h);
/* A change of the inode passes through the handle `own`, which may be nullptr. The
 * lock is held. */
void handle_invariants_check_change(const struct open_inode *inode,
				    const struct handle *own, bool carries);

/* Whoever may have changed a handle or an open inode releases the lock here. */
static inline void handles_unlock(struct handles *h)
{
	if (HANDLE_INVARIANTS_ARE_ON) {
		handle_invariants_check(h);
	}
	pthread_mutex_unlock(&h->lock);
}

#endif
