/* SPDX-License-Identifier: Apache-2.0 */
/* Requests that write. When WRITE is answered, the write is committed or
 * refused, because `echo` checks no later result. The one exception is in
 * fs/mount/database/wal_frames.h. */
#include <errno.h>
#include <fcntl.h>

#include "fs/mount/append/gathered_call.h"
#include "fs/mount/append/split_append.h"
#include "fs/mount/append/write_place.h"
#include "fs/mount/database/databases.h"
#include "fs/mount/database/wal_frames.h"
#include "fs/mount/maps/dirty_pages.h"
#include "fs/mount/maps/lost_stores.h"
#include "fs/mount/maps/map_turns.h"
#include "fs/mount/ops/ops.h"
#include "fs/mount/request/caller_fence.h"
#include "fs/mount/request/path_check.h"
#include "fs/mount/request/privileges.h"
#include "fs/mount/request/write_pieces.h"
#include "fs/mount/truncate/truncate_order.h"
#include "fs/mount/virtual/status_files.h"

static bool is_from_pages(const struct request *r)
{
	return databases_use_cache(r->mount, r->handle->kind, r->fi.flags);
}

static bool is_synchronous(struct request *r)
{
	return write_place_caller(r)->way == CALLER_WRITES_SYNCHRONOUSLY;
}

static bool appends(const struct request *r)
{
	return (r->op.flags & FS_APPEND) != 0;
}

static int reply(struct request *r)
{
	if (r->error != 0) {
		return r->error;
	}
	request_reply_written(r, r->size);
	return STAGE_REPLIED;
}

/* The write needs no entry of its own. */
static int reply_early(struct request *r)
{
	write_place_end(r, false);
	return reply(r);
}

/* --- Before the proposal -------------------------------------------------- */

static int find_place(struct request *r)
{
	(void)caller_fence_of(r); /* an asynchronous writer may exit */
	if (r->handle->inode->memory != nullptr) {
		request_keep_data(r); /* for note_applied() */
	}
	return write_place_begin(r) ? 0 : EIO;
}

static int skip_written_rest(struct request *r)
{
	return split_append_is_written(r) ? reply_early(r) : 0;
}

/* Without a page cache, the kernel leaves this to the daemon. */
static int drop_privileges(struct request *r)
{
	r->op.flags |= privileges_flags(r, r->ino);
	return 0;
}

static bool is_beyond_end(const struct request *r)
{
	struct fs_attr attr;

	return fs_getattr(kv_newest(r->mount->kv), r->ino, &attr) == 0 &&
	       r->offset > attr.size;
}

/* The kernel sends all pieces of a long asynchronous write at the same time,
 * each at the offset where the one before it will end. So an append beyond the
 * end, as this node or its kernel knows it, may be a later piece. (A
 * synchronous one is not: the kernel believes the file to be longer than it
 * is.) */
static bool is_later_piece(struct request *r)
{
	return pending_outcome(r->pending.record, 0) == KV_NOT_APPLIED &&
	       (r->write.follows ||
		(appends(r) &&
		 (is_beyond_end(r) ||
		  kernel_inodes_lags(&r->mount->inodes, r->ino, r->offset)) &&
		 !is_synchronous(r)));
}

/* If an earlier piece was refused, the whole write fails, so this one must not
 * be appended. */
static void piece_run(struct work *work)
{
	struct request *r = CONTAINER_OF(work, struct request, work);
	struct mount *m = r->mount;
	/* An earlier piece has left the device before this one. */
	bool may_be_first =
		!is_beyond_end(r) && !mount_is_behind(m, r->arrived_ms);

	switch (handle_next_piece(&m->handles, r, may_be_first)) {
	case PIECE_WAITS:
		workers_submit_soon(&m->common.workers, work);
		break;
	case PIECE_BEGINS:
		m->slots.piece_count--;
		r->write.is_counted = true;
		stages_resume(r, 0);
		break;
	case PIECE_REFUSED:
		m->slots.piece_count--;
		write_place_end(r, false);
		request_reply_error(r, EIO);
		break;
	}
}

static int await_earlier_piece(struct request *r)
{
	if (!is_later_piece(r)) {
		return 0;
	}
	request_keep_data(r);
	r->mount->slots.piece_count++;
	handle_queue_piece(&r->mount->handles, r);
	r->work.run = piece_run;
	workers_submit_soon(&r->mount->common.workers, &r->work);
	return STAGE_WAITS;
}

static bool is_uncounted(const struct request *r)
{
	return !r->write.is_counted;
}

static int keep_frame(struct request *r)
{
	return wal_frames_keep(r) ? reply_early(r) : 0;
}

static int count_write(struct request *r)
{
	handle_write_begin(&r->mount->handles, r->handle);
	r->write.is_counted = true;
	return 0;
}

/* The retry of a write that carries a truncation must see all that is committed
 * (truncate_order.h, TO8). */
int ops_check_written_path(struct request *r)
{
	return truncate_order_is_refused(r) ? path_check_catch_up(r, true)
					    : path_check_handle(r);
}

static int complete_operation(struct request *r)
{
	r->op.flags |= r->order.carries ? FS_TRUNCATE : 0;
	write_place_pass(r);
	return 0;
}

/* --- After the proposal --------------------------------------------------- */

/* The tree may have refused the write because of what another node has done to the end. */
static int judge_refusal(struct request *r, int error)
{
	r->write.is_refused = error != 0 && error == r->result.error &&
			      (r->op.flags & (FS_AT_SIZE | FS_YIELDS)) != 0;
	if (r->write.is_refused && appends(r)) {
		return split_append_refused(r);
	}
	if (r->write.is_refused && error == ECANCELED) {
		return write_place_insists(r) ? 0 : EIO;
	}
	return error;
}

static int repeat_refused(struct request *r)
{
	if (!r->write.is_refused) {
		return 0;
	}
	r->result.error = 0;
	return stages_go_back(r, map_turns_before_change);
}

/* The write has changed nothing, but others may have changed the file meanwhile. The kernel may go
 * on to truncate the file (setattr.c, may_undo_write()). Even a WRITE inside the file may be a
 * piece of a write that extends it. */
static int note_failure(struct request *r, int error)
{
	struct mount *m = r->mount;

	if (error == 0) {
		return 0;
	}
	if (r->write.is_counted) {
		wal_frames_written(r, error);
		if (handle_write_end(&m->handles, r->handle, false,
				     is_from_pages(r), 0)) {
			invalidate_queue_add(&m->invalidations, r->ino);
		}
		truncate_order_leave(r, false);
	}
	if (!is_synchronous(r)) {
		handle_expect_undo(&m->handles, r->handle, r->offset + r->size);
	}
	if (appends(r)) {
		split_append_end(r, false);
	}
	write_place_end(r, false);
	return error;
}

/* An append that has missed its place fails only after the cache is right, so that is kept in
 * r->error. If it has landed behind the kernel's end, the kernel's size is too small. */
static int note_applied(struct request *r)
{
	struct mount *m = r->mount;
	uint64_t end = r->offset + r->size;

	wal_frames_written(r, 0);
	r->error = write_place_has_missed(r) ? EIO : 0;
	if (r->error == 0) {
		kernel_inodes_raise_size(&m->inodes, r->ino, end);
	}
	if (appends(r)) {
		split_append_end(r, true);
	}
	write_place_end(r, true);
	/* This lets the next piece begin, which must find all of the above. */
	r->write.has_stale_cache =
		handle_write_end(&m->handles, r->handle, true, is_from_pages(r),
				 end) ||
		r->result.offset + r->result.written != end;
	if (r->text.size > 0 && r->handle->inode->memory != nullptr) {
		database_memory_update(r->handle->inode->memory,
				       r->result.offset, r->op.data);
	}
	truncate_order_leave(r, true);
	return 0;
}

static void on_dropped(struct request *r, int)
{
	r->mount->writes_in_drops--;
	stages_resume(r, 0);
}

/* A drop waits for locked pages, and the READ that fills them may wait for one
 * of the kernel's BACKGROUND_SLOTS. So asynchronous WRITEs that wait for a
 * drop must never hold all of them. */
static bool may_await_drop(struct request *r)
{
	if (r->mount->writes_in_drops++ < BACKGROUND_SLOTS / 2 ||
	    is_synchronous(r)) {
		return true;
	}
	r->mount->writes_in_drops--;
	return false;
}

/* Programs that are served from the kernel's pages and size must see the write
 * once write(2) has returned. So the reply waits until the kernel's cache is
 * invalidated. The exception is a WRITE that comes from pages: these are locked
 * until it is answered, and a drop would wait for them. */
static int invalidate_cache(struct request *r)
{
	if (!r->write.has_stale_cache) {
		return 0;
	}
	if (!is_from_pages(r) && may_await_drop(r)) {
		request_drop_pages(r, r->ino, r->result.attr.version,
				   on_dropped);
		return STAGE_WAITS;
	}
	invalidate_queue_add(&r->mount->invalidations, r->ino);
	return 0;
}

/* --- The request ---------------------------------------------------------- */

/* What can delay or refuse a write(2), after the gates in serve/request_serve.h. A stage that
 * waits for a commit fails if that does. The pages of a map have a list in maps/dirty_pages.c. */
/* clang-format off */
static const struct stage write_stages[] = {
	{.run = find_place},                               /* EIO if it may not be an append */
	{.run = skip_written_rest, .when = appends},       /* its first piece has taken it along */
	{.run = drop_privileges},
	{.run = await_earlier_piece},                      /* of an asynchronous write, or EIO */
	{.run = keep_frame, .when = is_uncounted},         /* SQLite's WAL is answered early */
	{.run = count_write, .when = is_uncounted},
	{.run = ops_check_written_path},                   /* in an outage: EROFS, EAGAIN, ESTALE */
	{.run = wal_frames_before_change},                 /* kept frames come first */
	{.run = truncate_order_write},                     /* so do deferred truncations */
	{.run = complete_operation},
	{.run = split_append_prepare, .when = appends},    /* does another piece follow? */
	{.run = gathered_call_take},                       /* reads the caller's memory */
	{.run = split_append_await_turn, .when = appends}, /* other nodes append first */
	{.run = map_turns_before_change},                  /* another node maps the file */
	{.run = stage_propose},                            /* see request.h, request_propose() */
	{.run = map_turns_after_change},                   /* it was mapped elsewhere meanwhile */
	{.end = judge_refusal},                            /* waits for another's long append */
	{.run = repeat_refused},
	{.end = note_failure},
	{.run = note_applied},                             /* EIO if an append missed its place */
	{.run = invalidate_cache},                         /* the kernel drops its pages */
	{.run = reply},
	{},
};
/* clang-format on */

void ops_write(fuse_req_t req, fuse_ino_t ino, const char *data, size_t size,
	       off_t offset, struct fuse_file_info *fi)
{
	struct request *r;

	if (status_files_owns(ino)) {
		fuse_reply_err(req, EPERM);
		return;
	}
	r = request_new(req);
	r->ino = ino;
	r->fi = *fi;
	r->offset = (uint64_t)offset;
	r->size = size;
	request_use_handle(r, fi);
	r->op = (struct fs_op){.kind = FS_OP_WRITE,
			       .ino = ino,
			       .offset = (uint64_t)offset,
			       .data = bytes_of(data, size)};
	r->op.fence = ops_fence(r);
	if (fi->writepage) {
		dirty_pages_serve(r);
	} else {
		stages_run(r, write_stages);
	}
}
