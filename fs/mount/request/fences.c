/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/request/fences.h"

#include <linux/fuse.h>

#include "base/log_limit.h"
#include "fs/mount/fence/lock_family.h"
#include "fs/mount/handle/handle_sharers.h"
#include "fs/mount/kernel/caller.h"
#include "fs/mount/kernel/relatives.h"
#include "fs/mount/mountpoint/fuse_connection.h"
#include "fs/mount/request/caller_fence.h"
#include "fs/mount/request/map_fence.h"
#include "fs/tree/records/backlink.h"

/* --- Who is who ----------------------------------------------------------- */

/* Until a handle is published, may_map can still be set. */
void fences_note_opener(struct mount *m, struct handle *handle)
{
	pid_t thread = handle->opening.caller;

	if (thread <= 0 ||
	    (handle->id != 0 && (handle->process != 0 || handle->may_map))) {
		return;
	}
	handle->process = caller_process(thread);
	if (handle->id != 0) {
		handle_save(&m->handles, handle);
	}
}

struct heir_query fences_heir_query(struct mount *m, pid_t thread)
{
	return (struct heir_query){
		.handles = &m->handles,
		.locker = m->locker,
		.loss_number = m->lost_mappers.reported_count,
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

/* If the thread has exited, as that of an asynchronous write may, the process of its handle is
 * judged. */
static struct lock_family_verdict judge_caller(const struct request *r)
{
	struct heir_query q =
		fences_heir_query(r->mount, fuse_req_ctx(r->req)->pid);

	if (r->handle != nullptr && relatives_is_gone(q.thread)) {
		q.thread = r->handle->process;
	}
	q.opening_ino = r->opcode == FUSE_SETATTR ? r->ino : 0;
	return lock_family_judge(&q, r->arrived_ms);
}

/* When a write-back arrives says nothing about when its stores were made. */
static bool stops_write_back(const struct request *r)
{
	pid_t process;

	return map_fence_is_set(r->mount, r->handle, &process) ||
	       has_handle_lost(r->mount, r->handle, 0) ||
	       map_fence_outdates_patch(r);
}

static bool uses_lost_handle(const struct request *r)
{
	return has_handle_lost(r->mount, r->handle, r->arrived_ms) ||
	       has_handle_lost(r->mount, r->source, r->arrived_ms);
}

static bool has_lost_lock(const struct request *r)
{
	if (r->fi.writepage) {
		return stops_write_back(r);
	}
	return locker_has_losses(r->mount->locker) &&
	       (uses_lost_handle(r) ||
		judge_caller(r).role != LOCK_FAMILY_NONE);
}

bool fences_stop(struct request *r, enum fences kinds)
{
	return kinds == FENCES_OF_RUNS ? caller_fence_is_lost(r)
				       : has_lost_lock(r);
}

bool fences_stop_process(struct mount *m, pid_t process, uint64_t since_ms)
{
	struct heir_query q = fences_heir_query(m, process);

	return locker_has_losses(m->locker) &&
	       lock_family_judge(&q, since_ms).role != LOCK_FAMILY_NONE;
}

/* A lock that was closed in the millisecond of the open counts as open. The rest of a family was
 * judged at its open, and the truncation removes only what that has seen. */
bool fences_stop_truncation(struct mount *m, const struct handle *handle)
{
	return locker_has_losses(m->locker) &&
	       locker_process_has_lost(
		       m->locker, (uint32_t)caller_process(handle->process),
		       handle->deferred.opened_ms - 1);
}

/* --- The log -------------------------------------------------------------- */

static void log_refusal(pid_t thread, struct lock_family_verdict verdict,
			const char *path)
{
	static struct log_limit limit;
	char name[FS_PROCESS_BYTES + 1];
	CLEANUP(buffer_deinit) struct buffer cause = {};

	if (verdict.role == LOCK_FAMILY_MEMBER) {
		buffer_printf(&cause,
			      "process %d has lost a lock; restart that",
			      (int)verdict.holder);
	} else if (verdict.role == LOCK_FAMILY_HIDDEN) {
		buffer_printf(&cause, "a lock is lost, and /proc hides whether "
				      "the caller depends on it; restart the "
				      "process that raftfsctl health names");
	} else {
		buffer_printf(&cause, "the lock of its open file is lost; open "
				      "the file again");
	}
	caller_name(thread, name, sizeof name);
	log_limit_warn(
		&limit, clock_ms(),
		"a call is refused, because %s: pid=%d process=%s path=%s",
		buffer_text(&cause), (int)caller_process(thread), name, path);
}

/* A program that repeats a call would use up the lines of all others. */
static bool repeats_refusal(const struct request *r)
{
	static _Atomic uint64_t last;
	uint64_t key = (uint64_t)fuse_req_ctx(r->req)->pid << 40 ^
		       r->mount->lost_mappers.reported_count << 24 ^ r->ino ^
		       r->dir;

	return atomic_exchange(&last, key) == key;
}

/* maps/lost_stores.h tells of a refused write-back. */
void fences_explain(struct request *r)
{
	struct kv_reader *tree = kv_newest(r->mount->kv);
	/* The text of a rename or a link goes on after the name. */
	struct bytes name =
		bytes_of(r->text.data,
			 r->op.name.size != 0 ? r->op.name.size : r->text.size);
	CLEANUP(buffer_deinit) struct buffer path = {};
	int rc;

	caller_fence_explain(r);
	if (r->fi.writepage || !has_lost_lock(r) || repeats_refusal(r)) {
		return;
	}
	rc = r->dir != 0 ? fs_path(tree, r->dir, name, &path)
			 : fs_display_path(tree, r->ino, &path);
	log_refusal(fuse_req_ctx(r->req)->pid, judge_caller(r),
		    rc == 0 ? buffer_text(&path) : "?");
}
