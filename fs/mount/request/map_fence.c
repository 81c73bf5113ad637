/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/request/map_fence.h"

#include <linux/fuse.h>

#include "fs/mount/handle/handle_invariants.h"
#include "fs/mount/handle/handle_sharers.h"
#include "fs/mount/kernel/caller.h"
#include "fs/mount/request/fences.h"

/* fence/lost_mappers.h, LM3. Processes that have shared the handle before may have had any
 * image. */
static void note_program(struct mount *m, struct handle *handle, pid_t filler)
{
	bool is_known, is_shared;

	if (handle->program != 0 && filler == handle->process) {
		return;
	}
	pthread_mutex_lock(&m->handles.lock);
	is_known = handle_has_sharer(handle, filler) &&
		   filler != handle_sharer(handle, 0);
	is_shared = handle->is_shared;
	handles_unlock(&m->handles);
	if (handle->program == 0) {
		handle->image = is_shared ? 0 : caller_image(filler);
		handle->program = caller_program(filler);
	} else if (!is_known && handle->image != 0 &&
		   handle->image != caller_image(filler)) {
		handle->image = 0;
	}
}

void map_fence_note_filler(struct request *r)
{
	struct handle *handle = r->handle;
	pid_t caller = fuse_req_ctx(r->req)->pid;

	if (!handle->may_map) {
		return;
	}
	r->read.filler =
		caller == handle->process ? caller : caller_process(caller);
	note_program(r->mount, handle, r->read.filler);
	handle_add_sharer(&r->mount->handles, handle, r->read.filler, true);
}

/* Another process may have filled a page through the same handle since r arrived. */
static pid_t mapper_of(const struct request *r)
{
	return r->opcode == FUSE_READ ? r->read.filler : r->handle->process;
}

bool map_fence_outdates_patch(const struct request *r)
{
	return r->write_back.doubts !=
	       page_copies_doubts(r->mount->copies, r->ino);
}

bool map_fence_delays_mapper(struct request *r)
{
	struct mount *m = r->mount;
	pid_t process = mapper_of(r);

	if (!r->handle->may_map || map_fence_is_for_caller(r) ||
	    !fences_stop_process(m, process, clock_ms())) {
		return false;
	}
	if (clock_ms() < r->arrived_ms + RELEASE_MS) {
		return true;
	}
	handle_fence_stores(&m->handles, r->handle, process);
	invalidate_queue_add(&m->invalidations, r->ino);
	return false;
}

/* --- Families -------------------------------------------------------------- */

/* Append a struct mapper for each sharer of each unmarked handle that may map the file. */
static void list_sharers(struct handles *h, const struct open_inode *inode,
			 struct buffer *mappers)
{
	const struct handle *any;

	pthread_mutex_lock(&h->lock);
	LIST_FOREACH (any, &inode->handles, inode_link) {
		if (any->id == 0 || !any->may_map || any->fenced.is_set) {
			continue;
		}
		for (size_t i = 0; i < handle_sharer_count(any); i++) {
			buffer_append(mappers,
				      &(struct mapper){any->id,
						       handle_sharer(any, i)},
				      sizeof(struct mapper));
		}
	}
	handles_unlock(h);
}

static void mark_if_open(struct handles *h, struct mapper mapper)
{
	struct handle *handle;

	pthread_mutex_lock(&h->lock);
	HASH_FIND(hh, h->published, &mapper.handle, sizeof mapper.handle,
		  handle);
	if (handle != nullptr) {
		handle_fence_stores_locked(h, handle, mapper.process);
	}
	handles_unlock(h);
}

/* No request reports a fork, so the family of a lost lock is looked for each time. */
static void mark_handles_of_family(struct mount *m,
				   const struct open_inode *inode)
{
	CLEANUP(buffer_deinit) struct buffer mappers = {};
	struct mapper mapper;

	list_sharers(&m->handles, inode, &mappers);
	for (size_t pos = 0; pos < mappers.size; pos += sizeof mapper) {
		memcpy(&mapper, mappers.data + pos, sizeof mapper);
		if (fences_stop_process(m, mapper.process, clock_ms())) {
			mark_if_open(&m->handles, mapper);
			invalidate_queue_add(&m->invalidations, inode->ino);
		}
	}
}

/* --- Questions ------------------------------------------------------------ */

/* Before Linux 6.6, only the files of databases can be mapped for writing. */
bool map_fence_is_set(struct mount *m, const struct handle *handle,
		      pid_t *process)
{
	struct handle_fenced fenced;

	lost_mappers_settle(&m->lost_mappers);
	if (locker_has_losses(m->locker)) {
		mark_handles_of_family(m, handle->inode);
	}
	fenced = handle_fenced_mapper(&m->handles, handle);
	*process = fenced.process;
	return fenced.is_set &&
	       (m->maps_direct_io || database_file_is_mapped(handle->kind)) &&
	       !memory_users_exist(&m->handles, m->locker, handle);
}

bool map_fence_is_for_caller(const struct request *r)
{
	struct handles *h = &r->mount->handles;
	struct handle_fenced fenced;

	pthread_mutex_lock(&h->lock);
	fenced = r->handle->fenced;
	pthread_mutex_unlock(&h->lock);
	return fenced.is_set && fenced.process == mapper_of(r);
}
