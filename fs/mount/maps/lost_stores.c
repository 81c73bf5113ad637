/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/maps/lost_stores.h"

#include <errno.h>

#include "fs/mount/database/databases.h"
#include "fs/mount/handle/handle_invariants.h"
#include "fs/mount/handle/handle_sharers.h"
#include "fs/mount/kernel/caller.h"
#include "fs/mount/request/caller_fence.h"
#include "fs/mount/request/map_fence.h"
#include "fs/status/health/loss_report.h"

static void report(struct mount *m, uint64_t ino, const struct handle *handle)
{
	pid_t process = 0;

	if (handle != nullptr && map_fence_is_set(m, handle, &process)) {
		loss_report_add(LOSS_FENCED, ino, process);
	} else if (handle != nullptr &&
		   handle->kind == DATABASE_BERKELEY_MEMORY) {
		loss_report_add(LOSS_BERKELEY, ino, 0);
	} else {
		loss_report_add(LOSS_STORES, ino, 0);
	}
}

/* A reader of SQLite's memory keeps the next program from rebuilding it (database_files.h,
 * DB3), so it counts too. */
void lost_stores_review(struct mount *m, const struct handle *handle)
{
	uint64_t ino = handle->inode->ino;

	if (handle->inode->has_lost_stores &&
	    handle->kind != DATABASE_SQLITE_MEMORY &&
	    page_copies_valid_index(m->copies, ino) == 0) {
		handles_set_stores_lost(&m->handles, ino, false);
	}
}

/* The next daemon repeats a write-back that this one no longer answers. Nobody can look
 * at a file that no longer exists. */
void lost_stores_record(struct mount *m, uint64_t ino, struct handle *handle,
			int error)
{
	if (mount_has_left(&m->common)) {
		return;
	}
	if (error == ECANCELED &&
	    !memory_users_exist(&m->handles, m->locker, handle)) {
		loss_report_add(LOSS_CONFLICT, ino, 0);
	} else {
		handles_set_stores_lost(&m->handles, ino, true);
		if (error != ESTALE) {
			report(m, ino, handle);
		}
	}
	invalidate_queue_add(&m->invalidations, ino);
}

int lost_stores_admit_fill(struct request *r)
{
	struct mount *m = r->mount;
	pid_t process;

	if (r->handle->inode->has_lost_stores ||
	    (map_fence_is_set(m, r->handle, &process) &&
	     !map_fence_is_for_caller(r) && !databases_map_for_reading(r))) {
		report(m, r->ino, r->handle);
		return EIO;
	}
	if (caller_fence_refuses_stores(r) && !caller_fence_is_lost(r)) {
		loss_report_add(LOSS_FENCED, r->ino, 0);
		return EIO;
	}
	return 0;
}

static void append_sharers(const struct handle *handle, struct buffer *pids)
{
	for (size_t i = 0; i < handle_sharer_count(handle); i++) {
		buffer_append(pids, &(pid_t){handle_sharer(handle, i)},
			      sizeof(pid_t));
	}
}

/* Return a running process that keeps ST1 in force, or 0. The last one to ask for a page has
 * probably died of that, so all sharers count. */
static pid_t find_keeper(struct handles *h, uint64_t ino)
{
	const struct open_inode *inode;
	const struct handle *handle;
	CLEANUP(buffer_deinit) struct buffer pids = {};
	pid_t keeper = 0;

	pthread_mutex_lock(&h->lock);
	inode = handles_find(h, ino);
	if (inode != nullptr && inode->has_lost_stores) {
		LIST_FOREACH (handle, &inode->handles, inode_link) {
			if (handle->id != 0 && handle->may_map) {
				append_sharers(handle, &pids);
			}
		}
	}
	handles_unlock(h);
	for (size_t pos = 0; pos < pids.size && keeper == 0;
	     pos += sizeof keeper) {
		memcpy(&keeper, pids.data + pos, sizeof keeper);
		keeper = keeper > 0 && !caller_has_exited(keeper)
				 ? caller_process(keeper)
				 : 0;
	}
	return keeper;
}

struct loss_file lost_stores_examine(void *context, uint64_t ino,
				     bool wants_keeper)
{
	struct mount *m = context;
	struct fs_attr attr;
	int rc = fs_getattr(kv_newest(m->kv), ino, &attr);

	return (struct loss_file){
		.is_deleted = rc == 0 ? attr.nlink == 0
				      : rc == -ESTALE && !m->awaits_repair,
		.owner = rc == 0 ? attr.uid : FS_UID_UNKNOWN,
		.keeper = wants_keeper ? find_keeper(&m->handles, ino) : 0};
}
