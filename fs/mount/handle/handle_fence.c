/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/handle/handle_fence.h"

#include "base/mem.h"
#include "fs/status/local/holdings.h"

static_assert(2 * LIMIT_FILE_FENCES + 2 * LIMIT_USER_FILE_FENCES <=
		      TAKEOVER_STATE_HANDLE_FENCES_MAX,
	      "HF3");

struct handle_fence_record {
	struct fs_run_lock lock;
	uint64_t handle;
	enum handle_fence_use use;
	uint32_t uid;
};
static_assert(sizeof(struct handle_fence_record) == 32,
	      "takeover_state.h, LE3");

/* One lock of the fence of a handle. */
struct handle_fence {
	struct handle_fence_record record;
	const struct open_inode *inode; /* of the handle */
	uint32_t slot;			/* in the takeover state */
	LIST_ENTRY(handle_fence) handle_link;
	LIST_ENTRY(handle_fence) all_link;
};

/* --- With the lock held --------------------------------------------------- */

/* The result is given the holding. */
static struct handle_fence *insert(struct handles *h, struct handle *handle,
				   const struct handle_fence_record *record)
{
	struct handle_fence *f = mem_zalloc(sizeof *f);

	f->record = *record;
	f->inode = handle->inode;
	LIST_INSERT_HEAD(&handle->fences, f, handle_link);
	LIST_INSERT_HEAD(&h->fences, f, all_link);
	return f;
}

static void discard(struct handles *h, struct handle_fence *f)
{
	takeover_state_remove(h->takeover_state, TAKEOVER_STATE_HANDLE_FENCES,
			      f->slot);
	LIST_REMOVE(f, handle_link);
	LIST_REMOVE(f, all_link);
	holding_release(HOLDING_FILE_FENCES, f->record.uid, 1);
	mem_free(f);
}

static void collect(const struct handle *handle, enum handle_fence_use use,
		    struct fs_caller_fence *fence)
{
	const struct handle_fence *f;

	LIST_FOREACH (f, &handle->fences, handle_link) {
		if (f->record.use == use) {
			fs_caller_fence_add(fence, f->record.lock);
		}
	}
}

/* Beyond FS_CALLER_FENCE_MAX locks, the fence cannot be passed anyway. So one more
 * is enough, which bounds the list. */
static bool add(struct handles *h, struct handle *handle,
		const struct handle_fence_record *record)
{
	struct fs_caller_fence present = {};

	collect(handle, record->use, &present);
	if (fs_caller_fence_has(&present, record->lock) ||
	    fs_caller_fence_has(&present, FS_RUN_LOCK_NEVER_HELD)) {
		return true;
	}
	if (!holding_take(HOLDING_FILE_FENCES, record->uid, 1)) {
		return false;
	}
	takeover_state_put(h->takeover_state, TAKEOVER_STATE_HANDLE_FENCES,
			   &insert(h, handle, record)->slot,
			   bytes_of(record, sizeof *record));
	return true;
}

void handle_fence_free_locked(struct handles *h, struct handle *handle)
{
	struct handle_fence *next;

	for (struct handle_fence *f = LIST_FIRST(&handle->fences); f != nullptr;
	     f = next) {
		next = LIST_NEXT(f, handle_link);
		discard(h, f);
	}
}

/* --- The interface -------------------------------------------------------- */

bool handle_fence_add(struct handles *h, struct handle *handle, uint64_t id,
		      enum handle_fence_use use,
		      const struct fs_caller_fence *fence, uint32_t uid)
{
	bool is_added = true;

	for (size_t i = 0; i < fence->count && is_added; i++) {
		struct handle_fence_record record = {fence->locks[i], id, use,
						     uid};

		pthread_mutex_lock(&h->lock);
		is_added = add(h, handle, &record);
		pthread_mutex_unlock(&h->lock);
	}
	return is_added;
}

void handle_fence_of_truncation(struct handles *h, const struct handle *handle,
				struct fs_caller_fence *fence)
{
	fence->count = 0;
	pthread_mutex_lock(&h->lock);
	collect(handle, HANDLE_FENCE_TRUNCATION, fence);
	pthread_mutex_unlock(&h->lock);
}

void handle_fence_list_mapped(struct handles *h, const struct handle *handle,
			      struct buffer *locks)
{
	const struct handle *any;

	pthread_mutex_lock(&h->lock);
	any = LIST_EMPTY(&h->fences) ? nullptr
				     : LIST_FIRST(&handle->inode->handles);
	for (; any != nullptr; any = LIST_NEXT(any, inode_link)) {
		struct fs_caller_fence own = {};

		collect(any, HANDLE_FENCE_MAPS, &own);
		if (own.count > 0) {
			buffer_append(locks, own.locks,
				      own.count * sizeof own.locks[0]);
		}
	}
	pthread_mutex_unlock(&h->lock);
}

/* A file whose pages were never filled has none to write back. */
bool handle_fence_is_mapped(struct handles *h, struct fs_run_lock lock)
{
	const struct handle_fence *f;

	pthread_mutex_lock(&h->lock);
	LIST_FOREACH (f, &h->fences, all_link) {
		if (f->record.use == HANDLE_FENCE_MAPS &&
		    f->record.lock.handle == lock.handle &&
		    f->inode->filled != 0) {
			break;
		}
	}
	pthread_mutex_unlock(&h->lock);
	return f != nullptr;
}

void handle_fence_end_run(struct handles *h, uint64_t lock_handle)
{
	struct handle_fence *next;

	pthread_mutex_lock(&h->lock);
	for (struct handle_fence *f = LIST_FIRST(&h->fences); f != nullptr;
	     f = next) {
		next = LIST_NEXT(f, all_link);
		if (f->record.use == HANDLE_FENCE_MAPS &&
		    f->record.lock.handle == lock_handle) {
			discard(h, f);
		}
	}
	pthread_mutex_unlock(&h->lock);
}

/* A record without a handle is of an open(2) that will be served again. */
void handle_fence_restore(struct handles *h)
{
	const struct handle_fence_record *record;
	uint32_t slot = 0;

	while ((record = takeover_state_next(h->takeover_state,
					     TAKEOVER_STATE_HANDLE_FENCES,
					     &slot)) != nullptr) {
		struct handle *handle;

		HASH_FIND(hh, h->published, &record->handle,
			  sizeof record->handle, handle);
		if (handle != nullptr) {
			holding_add(HOLDING_FILE_FENCES, record->uid, 1);
			insert(h, handle, record)->slot = slot;
		} else {
			takeover_state_remove(h->takeover_state,
					      TAKEOVER_STATE_HANDLE_FENCES,
					      slot);
		}
	}
}
