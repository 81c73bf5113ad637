/* SPDX-License-Identifier: Apache-2.0 */
/* memory_users.h - the handles that use a file as the shared memory of a database
 * (database_files.h).
 *
 * Any thread. Each function takes the lock of the handles. */
#ifndef FS_MOUNT_HANDLE_MEMORY_USERS_H
#define FS_MOUNT_HANDLE_MEMORY_USERS_H

#include "fs/mount/handle/handle.h"
#include "fs/mount/lock/locker.h"

/* Give the file of the handle a database_memory, unless it has one or there is no room. */
void handle_keep_memory(struct handles *h, struct handle *handle);
/* Call database_memory_cut() if the file has a memory. */
void handles_cut_memory(struct handles *h, uint64_t ino, uint64_t size);
/* Append the ids, 8 bytes each, of the handles that use ino as a database's memory.
 * Joiners and builders are left out, unless any_role is set. */
void handles_list_memory_users(struct handles *h, uint64_t ino, bool any_role,
			       struct buffer *ids);
/* Return the newest fence of these handles; 0: none has one. */
uint64_t memory_users_fence(struct handles *h, struct locker *l, uint64_t ino);
/* Append the ids of the other handles of this file that have any of these memory_locks. */
void memory_users_list_blockers(struct handles *h, const struct handle *handle,
				uint8_t locks, struct buffer *ids);
/* Is the file of the handle in use as such memory? */
bool memory_users_exist(struct handles *h, struct locker *l,
			const struct handle *handle);

#endif
