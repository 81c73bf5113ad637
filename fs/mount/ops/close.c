/* SPDX-License-Identifier: Apache-2.0 */
/* Requests that sync and close files: FLUSH for each close(2), FSYNC, and RELEASE when the last
 * descriptor and the last map of a handle are gone. */
#include <errno.h>

#include "fs/mount/cache/begun_value.h"
#include "fs/mount/database/berkeley.h"
#include "fs/mount/database/wal_frames.h"
#include "fs/mount/handle/drafts.h"
#include "fs/mount/inotify/idle_writers.h"
#include "fs/mount/maps/mapped_files.h"
#include "fs/mount/maps/running_programs.h"
#include "fs/mount/ops/ops.h"
#include "fs/mount/paths/old_paths.h"
#include "fs/mount/request/caller_fence.h"
#include "fs/mount/request/fences.h"
#include "fs/mount/request/overtaken_change.h"
#include "fs/mount/truncate/truncate_order.h"
#include "fs/mount/truncate/truncate_wait.h"
#include "fs/mount/tunnel/tunnels.h"
#include "fs/mount/virtual/history_directory.h"
#include "fs/mount/virtual/status_files.h"

static struct request *sync_request(fuse_req_t req, uint64_t ino,
				    const struct fuse_file_info *fi)
{
	struct request *r = request_new(req);

	r->ino = ino;
	r->fi = *fi;
	return r;
}

/* --- flush ---------------------------------------------------------------- */

static int count_close(struct request *r)
{
	r->order.commits =
		truncate_order_count_flush(r) || truncate_wait_is_last_close(r);
	return 0;
}

/* The record locks of the process are freed even if the close fails, so r->error keeps its error.
 * The unlock names no handle, so that no fence stops it. */
static int find_locks(struct request *r, int error)
{
	if (!locker_closing(r->mount->locker, r->ino, r->handle->id,
			    r->fi.lock_owner)) {
		request_reply_error(r, error);
		return STAGE_REPLIED;
	}
	r->call.lock = (struct fs_lock){.last = FS_LOCK_END,
					.owner = r->fi.lock_owner};
	r->error = error;
	return 0;
}

static int free_locks(struct request *r, int)
{
	return ops_call_locker(r);
}

static int tell_kept_error(struct request *r)
{
	return r->error;
}

static const struct stage flush_stages[] = {
	{.run = wal_frames_before_close},
	{.run = count_close},
	{.run = wal_frames_before_sync, .when = truncate_wait_commits},
	{.run = truncate_order_sync, .when = truncate_wait_commits},
	{.end = find_locks},
	{.run = wal_frames_before_unlock},
	{.end = free_locks},
	{.run = tell_kept_error},
	{},
};

void ops_flush(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	struct heir_query closer;
	struct request *r;

	if (status_files_owns(ino)) {
		fuse_reply_err(req, 0);
		return;
	}
	r = sync_request(req, ino, fi);
	r->handle = handles_get_flushed(&r->mount->handles, fi->fh);
	CHECK(r->handle != nullptr);
	closer = fences_heir_query(r->mount, fuse_req_ctx(req)->pid);
	lock_heirs_note_close(&closer, r->handle);
	stages_run(r, flush_stages);
}

/* --- fsync ---------------------------------------------------------------- */

static int refuse_fenced(struct request *r, int error)
{
	if (!fences_stop(r, FENCES_OF_LOCKS)) {
		return error;
	}
	fences_explain(r);
	return EIO;
}

/* Everything that was answered is already on the disks of a majority. Only a
 * deferred truncation or kept frames may have to be sent. */
static const struct stage fsync_stages[] = {
	{.run = wal_frames_before_sync},
	{.run = truncate_order_sync},
	{.end = refuse_fenced},
	{},
};

void ops_fsync(fuse_req_t req, fuse_ino_t ino, int, struct fuse_file_info *fi)
{
	struct request *r;

	if (status_files_owns(ino)) {
		fuse_reply_err(req, 0);
		return;
	}
	r = sync_request(req, ino, fi);
	request_use_handle(r, fi);
	overtaken_change_on_sync(r);
	stages_run(r, fsync_stages);
}

/* --- release -------------------------------------------------------------- */

/* The close is reported after a truncation that the handle still has
 * pending. */
static void release(struct mount *m, struct handle *handle)
{
	uint64_t ino = handle->inode->ino;
	bool is_reported = idle_writers_close(m->idle_writers, handle);

	running_programs_close(m->programs, handle);
	old_paths_close(m->paths, handle);
	begun_value_end(m->begun, handle);
	drafts_discard(m->drafts, handle->id);
	tunnels_close(m->tunnels, handle->id);
	wal_frames_release(m, handle->id);
	caller_fence_end(m, handle->id);
	/* The release ends a loss (lost_mappers.h, LM4). */
	lost_mappers_settle(&m->lost_mappers);
	locker_release(m->locker, ino, handle->id);
	mapped_files_close(m, handle);
	truncate_order_close(m, handle);
	if (is_reported) {
		close_queue_add(m->closes, ino);
	}
}

static void release_run(struct work *work)
{
	struct request *r = CONTAINER_OF(work, struct request, work);

	release(r->mount, r->handle);
	request_reply_error(r, 0);
}

static void release_later(struct request *r, int)
{
	r->work.run = release_run;
	workers_submit(&r->mount->common.workers, &r->work);
}

void ops_release(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	struct mount *m = mount_of(req);
	struct handle *handle = handles_get(&m->handles, fi->fh);

	if (history_directory_owns(ino)) {
		fuse_reply_err(req, 0);
		return;
	}
	if (status_files_owns(ino)) {
		status_files_release(req, fi);
		return;
	}
	if (handle != nullptr) {
		if (berkeley_leave(req, handle, release_later)) {
			return;
		}
		release(m, handle);
	}
	fuse_reply_err(req, 0);
}
