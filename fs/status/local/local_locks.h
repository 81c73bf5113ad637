/* SPDX-License-Identifier: Apache-2.0 */
/* local_locks.h - lets `raftfsctl locks` find the locks that only this node's mount
 * knows (fs/mount/lock/locker.h, LC11). Any thread. */
#ifndef FS_STATUS_LOCAL_LOCAL_LOCKS_H
#define FS_STATUS_LOCAL_LOCAL_LOCKS_H

#include "fs/tree/lock/lock.h"

struct locker;

typedef void (*local_locks_source)(struct locker *l, uint64_t ino,
				   const struct fs_lock *node_lock,
				   fs_lock_visit visit, void *context);
/* The locker is lent until the next call. nullptr: there is none. */
void local_locks_set_source(local_locks_source list, struct locker *l);
/* Visit the locks that are held under this node lock. */
void local_locks_list(uint64_t ino, const struct fs_lock *node_lock,
		      fs_lock_visit visit, void *context);

#endif
