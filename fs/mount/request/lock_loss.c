/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/request/lock_loss.h"

#include "fs/mount/kernel/caller.h"

/* A soft mount may become hard, but `echo v >file` should not pay for that. So it
 * remembers only the thread. */
void lock_loss_remember(struct request *r, struct handle *handle)
{
	pid_t caller = fuse_req_ctx(r->req)->pid;

	if ((r->mount->hard.is_wanted || handle->may_map) &&
	    caller != handle->process) {
		caller = caller_process(caller);
	}
	if (handle->first_process == 0) {
		handle->first_process = caller;
	}
	if (atomic_exchange(&handle->process, caller) != caller &&
	    handle->id != 0) {
		handle_save(&r->mount->handles, handle);
	}
}

void lock_loss_remember_filler(struct request *r)
{
	struct handle *handle = r->handle;

	if (handle->may_map && handle->program == 0 && hard_is_on(r->mount)) {
		handle->program = caller_program(fuse_req_ctx(r->req)->pid);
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

static bool has_handle_lost(struct mount *m, const struct handle *handle,
			    uint64_t since_ms)
{
	return handle != NULL &&
	       locker_handle_has_lost(m->locker, handle->inode->ino, handle->id,
				      since_ms);
}

/* Call visit() for each file into which the process may store. */
static void each_mapped(struct mount *m, uint32_t process, bool fences,
			void (*visit)(struct mount *m, uint64_t ino))
{
	struct process_kin kin = {
		caller_program((pid_t)process), 1, {(pid_t)process}};
	pid_t parent = caller_forked_from((pid_t)process);
	struct buffer inos = {0};
	uint64_t ino;

	while (parent != 0 && kin.count < COUNT_OF(kin.processes)) {
		kin.processes[kin.count++] = parent;
		parent = caller_forked_from(parent);
	}
	handles_list_mapped(&m->handles, &kin, fences, &inos);
	for (size_t pos = 0; pos < inos.size; pos += sizeof ino) {
		memcpy(&ino, inos.data + pos, sizeof ino);
		visit(m, ino);
	}
	buffer_deinit(&inos);
}

static void drop_pages(struct mount *m, uint64_t ino)
{
	invalidate_queue_add(&m->invalidations, ino);
}

/* Programs that have the pages already get SIGBUS only after a drop. */
void lock_loss_mark_handles(void *context, uint32_t process)
{
	each_mapped(context, process, true, drop_pages);
}

static void discard_copies(struct mount *m, uint64_t ino)
{
	page_copies_discard(m->copies, ino);
}

void lock_loss_doubt_stores(void *context, uint32_t process)
{
	each_mapped(context, process, false, discard_copies);
}

bool lock_loss_outdates_patch(const struct request *r)
{
	return r->write_back.discards !=
	       page_copies_discards(r->mount->copies, r->ino);
}

bool lock_loss_delays_mapper(struct request *r)
{
	struct mount *m = r->mount;
	pid_t process = r->handle->process;

	if (!r->handle->may_map || !hard_is_on(m) ||
	    lock_loss_is_mapper_fenced(r) ||
	    !locker_process_has_lost(m->locker, (uint32_t)process,
				     clock_ms())) {
		return false;
	}
	if (clock_ms() < r->arrived_ms + RELEASE_MS) {
		return true;
	}
	handle_fence_stores(&m->handles, r->handle, process);
	invalidate_queue_add(&m->invalidations, r->ino);
	return false;
}

/* Before Linux 6.6, only the files of databases can be mapped for writing. */
bool lock_loss_of_stores(struct mount *m, const struct handle *handle,
			 pid_t *process)
{
	struct handle_fenced fenced = handle_fenced_mapper(&m->handles, handle);

	*process = fenced.process;
	return fenced.is_set &&
	       (m->maps_direct_io || database_file_is_mapped(handle->kind)) &&
	       !memory_users_exist(&m->handles, m->locker, handle);
}

uint64_t lock_loss_fence_of_stores(struct mount *m, const struct handle *handle,
				   pid_t *process)
{
	struct buffer mappers = {0};
	struct mapper mapper;
	uint64_t oldest = 0;

	if (hard_is_on(m) ||
	    memory_users_exist(&m->handles, m->locker, handle)) {
		return 0;
	}
	handles_list_mappers(&m->handles, handle, &mappers);
	for (size_t pos = 0; pos < mappers.size; pos += sizeof mapper) {
		uint64_t fence;

		memcpy(&mapper, mappers.data + pos, sizeof mapper);
		fence = locker_fence(m->locker, handle->inode->ino,
				     mapper.handle);
		if (fence != 0 && (oldest == 0 || fence < oldest)) {
			oldest = fence;
			*process = mapper.process;
		}
	}
	buffer_deinit(&mappers);
	return oldest;
}

bool lock_loss_is_mapper_fenced(const struct request *r)
{
	struct handles *h = &r->mount->handles;
	struct handle_fenced fenced;

	pthread_mutex_lock(&h->lock);
	fenced = r->handle->fenced;
	pthread_mutex_unlock(&h->lock);
	return fenced.is_set && fenced.process == r->handle->process;
}

bool lock_loss_of_request(struct request *r)
{
	struct mount *m = r->mount;
	pid_t process;

	if (r->fi.writepage) {
		return lock_loss_of_stores(m, r->handle, &process) ||
		       has_handle_lost(m, r->handle, 0) ||
		       lock_loss_outdates_patch(r);
	}
	if (!locker_has_losses(m->locker)) {
		return false;
	}
	if (has_handle_lost(m, r->handle, r->arrived_ms) ||
	    has_handle_lost(m, r->source, r->arrived_ms)) {
		return true;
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
