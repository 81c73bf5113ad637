/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/maps/dirty_pages.h"

#include <errno.h>
#include <sys/param.h>

#include "fs/mount/database/wal_frames.h"
#include "fs/mount/handle/handle_fence.h"
#include "fs/mount/handle/handle_invariants.h"
#include "fs/mount/maps/lost_stores.h"
#include "fs/mount/request/caller_fence.h"
#include "fs/mount/request/map_fence.h"
#include "fs/mount/request/patience.h"
#include "fs/mount/truncate/truncate_order.h"
#include "fs/tree/ops/patch.h"

/* A request takes one or more patches, and r->op is the patch in progress.
 * Patches with a condition take turns, because each would make those of the
 * others fail. */
static void advance(struct request *r);

static struct bytes content_of(const struct request *r, size_t size)
{
	struct bytes pages = r->write_back.pages;

	return bytes_of(pages.data + r->done_bytes,
			MIN(size, pages.size - r->done_bytes));
}

/* Return false if r has to wait for its turn. A later pass_turn() returns it then. */
static bool take_turn(struct handles *h, struct request *r)
{
	struct open_inode *inode = r->handle->inode;
	bool has_turn;

	pthread_mutex_lock(&h->lock);
	has_turn = r->write_back.has_turn = !inode->is_turn_taken;
	inode->is_turn_taken = true;
	if (!has_turn) {
		STAILQ_INSERT_TAIL(&inode->turns, r, queue);
	}
	handles_unlock(h);
	return has_turn;
}

/* Return the request that has the turn now, or nullptr. */
static struct request *pass_turn(struct handles *h, struct request *r)
{
	struct open_inode *inode = r->handle->inode;
	struct request *next;

	pthread_mutex_lock(&h->lock);
	next = STAILQ_FIRST(&inode->turns);
	inode->is_turn_taken = next != nullptr;
	if (next != nullptr) {
		STAILQ_REMOVE_HEAD(&inode->turns, queue);
		next->write_back.has_turn = true;
	}
	handles_unlock(h);
	return next;
}

static void turn_run(struct work *work)
{
	advance(CONTAINER_OF(work, struct request, work));
}

/* The next request continues on a worker. Thousands may wait, and if each of them failed
 * at once, nested calls would overflow the stack. */
static void finish(struct request *r, int error)
{
	struct request *next = r->write_back.has_turn
				       ? pass_turn(&r->mount->handles, r)
				       : nullptr;

	caller_fence_end_write_back(&r->mount->handles, r);
	if (error != 0) {
		lost_stores_record(r->mount, r->ino, r->handle, error);
		error = error == ECANCELED ? EIO : error;
		if (error != EIO && error != ENOSPC && error != EDQUOT) {
			locker_lose(r->mount->locker, r->ino);
		}
		request_reply_error(r, error);
	} else {
		request_reply_written(r, r->size);
	}
	if (next != nullptr) {
		next->work.run = turn_run;
		workers_submit(&next->mount->common.workers, &next->work);
	}
}

/* DP1. False: the range of the patch still exists. */
static bool cut_to_size(struct request *r)
{
	struct fs_attr attr;

	if (fs_getattr(kv_newest(r->mount->kv), r->ino, &attr) != 0 ||
	    attr.size >= r->op.offset + r->op.length) {
		return false;
	}
	r->write_back.pages.size = MAX(attr.size, r->op.offset) - r->offset;
	return true;
}

static void patch_applied(struct request *r, int error)
{
	struct mount *m = r->mount;

	if (handle_write_end(&m->handles, r->handle, error == 0, true, 0)) {
		invalidate_queue_add(&m->invalidations, r->ino);
	}
	if (error == ECANCELED) {
		r->write_back.refused_version = r->op.version;
		advance(r);
		return;
	}
	r->write_back.overlaps = error == FS_PATCH_OVERLAPS && !cut_to_size(r);
	if (error == FS_PATCH_OVERLAPS) {
		advance(r);
		return;
	}
	if (error == EIO && map_fence_outdates_patch(r)) {
		advance(r);
		return;
	}
	page_copies_written(m->copies, r->ino, r->op.offset,
			    content_of(r, r->op.length), error == 0);
	if (error != 0) {
		finish(r, error);
		return;
	}
	r->done_bytes += content_of(r, r->result.written).size;
	r->write_back.refused_version = 0;
	advance(r);
}

/* A condition that has failed is tried again if the change was one of this
 * mount. */
static bool is_hopeless(struct request *r)
{
	return r->write_back.refused_version != 0 &&
	       (r->op.version <= r->write_back.refused_version ||
		(request_is_late(r) && !patience_is_unlimited(r)));
}

static void propose(struct request *r, const struct buffer *data)
{
	struct fs_op op = r->op;

	if (is_hopeless(r)) {
		finish(r, ECANCELED);
		return;
	}
	op.data = buffer_bytes(data);
	handle_write_begin(&r->mount->handles, r->handle);
	request_propose(r, &op, patch_applied);
}

/* Databases with shared memory are on one node. */
static bool is_compared(const struct request *r)
{
	return !r->write_back.overlaps && r->handle->kind == DATABASE_NONE &&
	       kv_level(r->mount->kv) >= FS_LEVEL_UNDO;
}

static void advance(struct request *r)
{
	struct mount *m = r->mount;
	struct page_patch patch = {.is_empty = true};
	CLEANUP(buffer_deinit) struct buffer data = {};

	while (patch.is_empty &&
	       (r->done_bytes += patch.size) < r->write_back.pages.size) {
		patch = page_copies_compare(m->copies, r->ino,
					    r->offset + r->done_bytes,
					    content_of(r, SIZE_MAX), &data);
	}
	r->op.offset = r->offset + r->done_bytes;
	r->op.length = patch.size;
	r->op.version = patch.version;
	r->write_back.doubts = patch.doubts;
	r->op.if_digest = is_compared(r) ? patch.digest : 0;
	r->write_back.has_conflict |=
		r->write_back.overlaps && patch.is_outdated;
	if (patch.is_empty || (r->write_back.has_conflict &&
			       !r->handle->inode->is_mapped_under_lock)) {
		finish(r, r->write_back.has_conflict ? ECANCELED : 0);
	} else if (patch.version == 0 || r->write_back.has_turn ||
		   take_turn(&m->handles, r)) {
		propose(r, &data);
	}
}

/* --- Stages --------------------------------------------------------------- */

static int refuse_fenced(struct request *r)
{
	pid_t process;

	return map_fence_is_set(r->mount, r->handle, &process) ? EIO : 0;
}

/* The memory of a database takes what it keeps on this node. Patches are made of the rest. */
static int keep_memory(struct request *r)
{
	struct database_memory *memory = r->handle->inode->memory;
	size_t kept = 0;

	if (memory != nullptr &&
	    !database_memory_write(memory, r->offset, r->op.data, &kept)) {
		return EIO;
	}
	r->done_bytes = MAX(kept, pending_done_bytes(&r->pending));
	if (r->done_bytes == r->op.data.size) {
		finish(r, 0);
		return STAGE_REPLIED;
	}
	(void)caller_fence_of(r); /* the run may end while r waits */
	request_keep_data(r);
	r->write_back.pages = r->op.data;
	r->op.kind = FS_OP_PATCH;
	return 0;
}

static int propose_patches(struct request *r, int error)
{
	r->op.data = bytes_of(nullptr, 0);
	if (error != 0) {
		finish(r, error);
	} else {
		advance(r);
	}
	return STAGE_REPLIED;
}

/* The kernel sends a write-back through any handle, so that tells nothing of its path. */
static const struct stage write_back_stages[] = {
	{.run = refuse_fenced},
	{.run = keep_memory},
	{.run = wal_frames_before_change},
	{.run = truncate_order_change},
	{.end = propose_patches},
	{},
};

void dirty_pages_serve(struct request *r)
{
	r->size = r->op.data.size;
	caller_fence_begin_write_back(&r->mount->handles, r);
	stages_run(r, write_back_stages);
}
