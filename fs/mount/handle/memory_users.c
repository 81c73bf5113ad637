/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/handle/memory_users.h"

#include <string.h>

#include "fs/mount/handle/handle_invariants.h"

void handle_keep_memory(struct handles *h, struct handle *handle)
{
	struct open_inode *inode = handle->inode;

	pthread_mutex_lock(&h->lock);
	if (inode->memory == nullptr) {
		inode->memory = database_memory_new(h->takeover_state,
						    inode->ino, handle->uid);
	}
	handles_unlock(h);
}

void handles_cut_memory(struct handles *h, uint64_t ino, uint64_t size)
{
	const struct open_inode *inode;

	pthread_mutex_lock(&h->lock);
	inode = handles_find(h, ino);
	if (inode != nullptr && inode->memory != nullptr) {
		database_memory_cut(inode->memory, size);
	}
	handles_unlock(h);
}

void memory_users_list_blockers(struct handles *h, const struct handle *handle,
				uint8_t locks, struct buffer *ids)
{
	const struct handle *other;

	pthread_mutex_lock(&h->lock);
	LIST_FOREACH (other, &handle->inode->handles, inode_link) {
		if (other != handle && (other->memory_locks & locks) != 0) {
			buffer_append(ids, &other->id, sizeof other->id);
		}
	}
	handles_unlock(h);
}

void handles_list_memory_users(struct handles *h, uint64_t ino, bool any_role,
			       struct buffer *ids)
{
	const struct open_inode *inode;
	const struct handle *handle;

	pthread_mutex_lock(&h->lock);
	inode = handles_find(h, ino);
	if (inode != nullptr) {
		LIST_FOREACH (handle, &inode->handles, inode_link) {
			if ((handle->is_fence_source ||
			     handle->kind == DATABASE_SQLITE_MEMORY) &&
			    (any_role || handle->role == MEMORY_USER)) {
				buffer_append(ids, &handle->id,
					      sizeof handle->id);
			}
		}
	}
	handles_unlock(h);
}

/* A process that has lost its lock may still have the memory open, so the
 * newest fence counts. */
uint64_t memory_users_fence(struct handles *h, struct locker *l, uint64_t ino)
{
	CLEANUP(buffer_deinit) struct buffer ids = {};
	uint64_t newest = 0;
	uint64_t id;

	handles_list_memory_users(h, ino, true, &ids);
	for (size_t pos = 0; pos < ids.size; pos += sizeof id) {
		uint64_t fence;

		memcpy(&id, ids.data + pos, sizeof id);
		fence = locker_fence(l, ino, id);
		newest = fence > newest ? fence : newest;
	}
	return newest;
}

/* A write-back may come through any handle, so the locks of all count. So do lost ones,
 * because a process that has seen them may be about to join. */
bool memory_users_exist(struct handles *h, struct locker *l,
			const struct handle *handle)
{
	return handle->inode->memory != nullptr ||
	       memory_users_fence(h, l, handle->inode->ino) != 0;
}
