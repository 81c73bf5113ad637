/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/request/caller_fence.h"

#include <errno.h>

#include "base/log_limit.h"
#include "fs/mount/fence/enrollments.h"
#include "fs/mount/handle/handle_fence.h"
#include "fs/mount/request/fences.h"
#include "fs/status/local/holdings.h"

/* --- Runs ----------------------------------------------------------------- */

static int check(struct mount *m, const struct fs_caller_fence *fence)
{
	return -fs_caller_fence_check(kv_newest(m->kv), kv_session(m->kv),
				      fence);
}

int caller_fence_check_lock(struct mount *m, struct fs_run_lock lock)
{
	uint64_t session = locker_fence(m->locker, lock.ino, lock.handle);
	int error = check(m, &(struct fs_caller_fence){1, {lock}});

	if (error != ECANCELED) {
		return error;
	}
	return session != 0 && kv_session_has_ended(m->kv, session) ? EIO
								    : ENOLCK;
}

void caller_fence_end(struct mount *m, uint64_t handle)
{
	if (enrollments_end(m->config.enrollments, handle)) {
		handle_fence_end_run(&m->handles, handle);
	}
}

/* --- Requests ------------------------------------------------------------- */

/* Any number of runs may map a file. Those without room in the fence are judged
 * now. If they pass, they have the session of the others, and end with it. */
static void find_fence_of_write_back(struct request *r)
{
	struct fs_caller_fence *fence = &r->caller_fence;
	CLEANUP(buffer_deinit) struct buffer locks = {};
	struct fs_run_lock lock;

	handle_fence_list_mapped(&r->mount->handles, r->handle, &locks);
	for (size_t pos = 0; pos < locks.size; pos += sizeof lock) {
		memcpy(&lock, locks.data + pos, sizeof lock);
		if (fence->count < FS_CALLER_FENCE_MAX) {
			fs_caller_fence_add(fence, lock);
		} else if (!fs_caller_fence_has(fence, lock) &&
			   check(r->mount,
				 &(struct fs_caller_fence){1, {lock}}) != 0) {
			fence->locks[0] = lock;
		}
	}
}

const struct fs_caller_fence *caller_fence_of(struct request *r)
{
	const struct fuse_ctx *caller = fuse_req_ctx(r->req);
	struct mount *m = r->mount;

	if (r->has_caller_fence) {
		return &r->caller_fence;
	}
	if (r->fi.writepage) {
		find_fence_of_write_back(r);
	} else {
		enrollments_fence(m->config.enrollments, caller->pid,
				  caller->uid, &r->caller_fence);
	}
	r->has_caller_fence = true;
	return &r->caller_fence;
}

void caller_fence_waive(struct request *r)
{
	r->caller_fence.count = 0;
	r->has_caller_fence = true;
}

bool caller_fence_is_lost(struct request *r)
{
	const struct fs_caller_fence *fence = caller_fence_of(r);

	return fence->count > 0 && check(r->mount, fence) != 0;
}

bool caller_fence_refuses_stores(const struct request *r)
{
	struct fs_caller_fence fence = {.count = 1};
	CLEANUP(buffer_deinit) struct buffer locks = {};
	bool refuses = false;

	if (r->mount->maps_direct_io) {
		handle_fence_list_mapped(&r->mount->handles, r->handle, &locks);
	}
	for (size_t pos = 0; pos < locks.size && !refuses;
	     pos += sizeof fence.locks[0]) {
		memcpy(fence.locks, locks.data + pos, sizeof fence.locks[0]);
		refuses = check(r->mount, &fence) != 0;
	}
	return refuses;
}

void caller_fence_explain(struct request *r)
{
	static struct log_limit limit;

	if (caller_fence_is_lost(r)) {
		log_limit_warn(&limit, clock_ms(),
			       "a run has lost its lock, so the changes of its "
			       "processes fail with EIO: pid=%d",
			       (int)fuse_req_ctx(r->req)->pid);
	}
}

bool caller_fence_has_room(struct request *r)
{
	uint32_t uid = fuse_req_ctx(r->req)->uid;
	size_t count = caller_fence_of(r)->count;

	if (count == 0) {
		return true;
	}
	if (!holding_take(HOLDING_FILE_FENCES, uid, count)) {
		return false;
	}
	holding_release(HOLDING_FILE_FENCES, uid, count);
	return true;
}

/* A handle gets the number of the request that opens it. */
static int keep(struct request *r, struct handle *handle,
		enum handle_fence_use use)
{
	uint64_t id = handle->id != 0 ? handle->id : r->pending.unique;
	bool is_kept =
		handle_fence_add(&r->mount->handles, handle, id, use,
				 caller_fence_of(r), fuse_req_ctx(r->req)->uid);

	return is_kept ? 0 : EMFILE;
}

int caller_fence_defer_truncation(struct request *r, struct handle *handle)
{
	fences_note_opener(r->mount, handle);
	return keep(r, handle, HANDLE_FENCE_TRUNCATION);
}

/* The shared memory of a database has a fence of its own (database_files.h). To
 * refuse its pages would take their stores from all programs that use it. */
static bool may_store_data(struct request *r)
{
	return r->handle->may_map && caller_fence_of(r)->count > 0 &&
	       database_file_lock_byte(request_database_file(r)) == UINT64_MAX;
}

/* The run may have ended since the fence of r was found. Nothing would take it
 * from the handle then. */
int caller_fence_expect_stores(struct request *r)
{
	const struct fs_caller_fence *fence = &r->caller_fence;
	struct mount *m = r->mount;
	int error;

	if (r->handle->may_map || r->handle->is_write_only) {
		fences_note_opener(r->mount, r->handle);
	}
	if (!may_store_data(r)) {
		return 0;
	}
	error = keep(r, r->handle, HANDLE_FENCE_MAPS);
	for (size_t i = 0; i < fence->count; i++) {
		uint64_t handle = fence->locks[i].handle;

		if (handle != 0 &&
		    !enrollments_has(m->config.enrollments, handle)) {
			handle_fence_end_run(&m->handles, handle);
		}
	}
	return error;
}

/* --- Write-backs (handle_fence.h, HF4) ------------------------------------ */

void caller_fence_begin_write_back(struct handles *h, struct request *r)
{
	pthread_mutex_lock(&h->lock);
	LIST_INSERT_HEAD(&h->write_backs, r, write_back.link);
	pthread_mutex_unlock(&h->lock);
}

void caller_fence_end_write_back(struct handles *h, struct request *r)
{
	pthread_mutex_lock(&h->lock);
	LIST_REMOVE(r, write_back.link);
	pthread_mutex_unlock(&h->lock);
}

bool caller_fence_is_writing_back(struct handles *h, struct fs_run_lock lock)
{
	const struct request *r;

	pthread_mutex_lock(&h->lock);
	LIST_FOREACH (r, &h->write_backs, write_back.link) {
		if (!r->has_caller_fence ||
		    fs_caller_fence_has(&r->caller_fence, lock)) {
			break;
		}
	}
	pthread_mutex_unlock(&h->lock);
	return r != nullptr;
}
