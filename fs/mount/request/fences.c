/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/request/fences.h"

#include <linux/fuse.h>

#include "fs/mount/handle/handle_sharers.h"
#include "fs/mount/kernel/caller.h"
#include "fs/mount/kernel/relatives.h"
#include "fs/mount/mountpoint/fuse_connection.h"
#include "fs/mount/request/caller_fence.h"
#include "fs/mount/request/map_fence.h"

/* --- Who is who ----------------------------------------------------------- */

/* A soft mount may become hard, but `echo v >file` should not pay for that. So it
 * remembers only the thread. Until a handle is published, may_map can still be set. */
void fences_note_opener(struct mount *m, struct handle *handle)
{
	pid_t thread = handle->opening.caller;

	if (thread <= 0 ||
	    (handle->id != 0 && (handle->process != 0 || handle->may_map))) {
		return;
	}
	handle->process = m->hard.is_on || handle->may_map
				  ? caller_process(thread)
				  : thread;
	if (handle->id != 0) {
		handle_save(&m->handles, handle);
	}
}

/* Return the process of r. If its thread has exited, as that of an asynchronous
 * write may, this is the process of its handle. */
static pid_t process_of(const struct request *r)
{
	pid_t caller = fuse_req_ctx(r->req)->pid;

	if (caller != 0 && r->handle != nullptr && caller_is_hidden(caller)) {
		caller = r->handle->process;
	}
	return caller_process(caller);
}

struct heir_query fences_heir_query(struct mount *m, pid_t thread)
{
	return (struct heir_query){
		.handles = &m->handles,
		.locker = m->locker,
		.connection = fuse_connection_of(&m->common.watch.mount),
		.thread = thread};
}

void fences_on_lost(void *context, uint32_t process, uint64_t handle)
{
	struct mount *m = context;

	handles_note_lost_lock(&m->handles, handle);
	lost_mappers_report(&m->lost_mappers, (pid_t)process, true);
}

void fences_on_overtaken(void *context, uint32_t process)
{
	struct mount *m = context;

	lost_mappers_report(&m->lost_mappers, (pid_t)process, false);
}

/* --- The judgement -------------------------------------------------------- */

static bool has_handle_lost(struct mount *m, const struct handle *handle,
			    uint64_t since_ms)
{
	return handle != nullptr &&
	       locker_handle_has_lost(m->locker, handle->inode->ino, handle->id,
				      since_ms);
}

static bool is_of_heir(const struct request *r)
{
	struct heir_query q =
		fences_heir_query(r->mount, fuse_req_ctx(r->req)->pid);

	if (!hard_is_on(r->mount) || !lock_heirs_may_exist(q.handles)) {
		return false;
	}
	if (relatives_is_gone(q.thread)) {
		q.thread = process_of(r);
	}
	q.opening_ino = r->opcode == FUSE_SETATTR ? r->ino : 0;
	return lock_heirs_include(&q);
}

/* When a write-back arrives says nothing about when its stores were made. */
static bool stops_write_back(const struct request *r)
{
	pid_t process;

	return map_fence_is_set(r->mount, r->handle, &process) ||
	       has_handle_lost(r->mount, r->handle, 0) ||
	       map_fence_outdates_patch(r);
}

static bool stops_call(const struct request *r)
{
	struct mount *m = r->mount;

	return locker_has_losses(m->locker) &&
	       (has_handle_lost(m, r->handle, r->arrived_ms) ||
		has_handle_lost(m, r->source, r->arrived_ms) ||
		locker_process_has_lost(m->locker, (uint32_t)process_of(r),
					r->arrived_ms) ||
		is_of_heir(r));
}

/* A change that has waited on a hard mount is judged as one, even if the mount is soft by now. */
static bool has_lost_lock(const struct request *r)
{
	if (!hard_is_on(r->mount) && !r->proposal.is_hard) {
		return r->op.fence != 0 &&
		       kv_session_has_ended(r->mount->kv, r->op.fence);
	}
	return r->fi.writepage ? stops_write_back(r) : stops_call(r);
}

bool fences_stop(struct request *r, enum fences kinds)
{
	return kinds == FENCES_OF_RUNS ? caller_fence_is_lost(r)
				       : has_lost_lock(r);
}

/* A lock that was closed in the millisecond of the open counts as open. An heir was judged at its
 * open, and the truncation removes only what that has seen. */
bool fences_stop_truncation(struct mount *m, const struct handle *handle)
{
	return locker_has_losses(m->locker) &&
	       locker_process_has_lost(
		       m->locker, (uint32_t)caller_process(handle->process),
		       handle->deferred.opened_ms - 1);
}
