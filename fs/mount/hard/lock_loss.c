/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/hard/lock_loss.h"

#include "fs/mount/caller.h"

/* A soft mount may become hard, but should not pay for that. So it remembers only
 * the thread. */
void lock_loss_remember(struct request *r, struct handle *handle)
{
	pid_t caller = fuse_req_ctx(r->req)->pid;

	if (r->mount->hard.is_wanted && caller != handle->process) {
		caller = caller_process(caller);
	}
	if (atomic_exchange(&handle->process, caller) != caller &&
	    handle->id != 0) {
		handle_save(&r->mount->handles, handle);
	}
}

pid_t lock_loss_process(const struct request *r)
{
	pid_t caller = fuse_req_ctx(r->req)->pid;

	if (caller != 0 && r->handle != NULL && caller_is_hidden(caller)) {
		caller = r->handle->process;
	}
	return caller_process(caller);
}

static bool has_handle_lost(struct mount *m, const struct handle *handle)
{
	return handle != NULL &&
	       locker_has_lost(m->locker, handle->inode->ino, handle->id);
}

static bool has_mapper_lost(struct request *r)
{
	struct buffer processes = {0};
	bool has_lost = false;
	pid_t process;

	if (database_file_lock_byte(r->handle->kind) == UINT64_MAX) {
		handles_list_mappers(&r->mount->handles, r->handle, &processes);
	}
	for (size_t pos = 0; pos < processes.size && !has_lost;
	     pos += sizeof process) {
		memcpy(&process, processes.data + pos, sizeof process);
		has_lost = locker_process_has_lost(
			r->mount->locker, (uint32_t)caller_process(process),
			r->arrived_ms);
	}
	buffer_deinit(&processes);
	return has_lost;
}

bool lock_loss_of_request(struct request *r)
{
	struct mount *m = r->mount;

	if (!locker_has_losses(m->locker)) {
		return false;
	}
	if (has_handle_lost(m, r->handle) || has_handle_lost(m, r->source)) {
		return true;
	}
	if (r->fi.writepage) {
		return has_mapper_lost(r);
	}
	return locker_process_has_lost(
		m->locker, (uint32_t)lock_loss_process(r), r->arrived_ms);
}

/* A lock that was closed in the millisecond of the open counts as open. */
bool lock_loss_of_truncation(struct mount *m, const struct handle *handle)
{
	return locker_has_losses(m->locker) &&
	       locker_process_has_lost(
		       m->locker, (uint32_t)caller_process(handle->process),
		       handle->deferred.opened_ms - 1);
}
