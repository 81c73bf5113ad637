/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/database/wal_frames.h"

#include <errno.h>
#include <fcntl.h>

#include "fs/mount/request/caller_fence.h"
#include "fs/mount/request/fences.h"

/* Return the newest transaction of the file, or nullptr. An older one has lost its
 * write lock, or has released it without a quorum. The lock is held. */
static struct wal_transaction *find(struct mount *m, uint64_t ino)
{
	struct wal_transaction *t = LIST_FIRST(&m->wal->all);

	while (t != nullptr && t->op.ino != ino) {
		t = LIST_NEXT(t, link);
	}
	return t;
}

void wal_frames_begin(const struct request *r, uint64_t ino)
{
	struct mount *m = r->mount;
	const struct wal_transaction *older;

	pthread_mutex_lock(&m->wal->lock);
	older = find(m, ino);
	if (older == nullptr ||
	    (older->error != 0 && older->lock.handle != r->handle->id)) {
		wal_transaction_begin(m, ino,
				      (struct wal_lock){r->ino, r->handle->id,
							r->call.lock.owner},
				      fuse_req_ctx(r->req)->uid);
	}
	pthread_mutex_unlock(&m->wal->lock);
}

void wal_frames_release(struct mount *m, uint64_t handle)
{
	struct wal_transaction *next;

	if (m->wal->count == 0) {
		return;
	}
	pthread_mutex_lock(&m->wal->lock);
	for (struct wal_transaction *t = LIST_FIRST(&m->wal->all); t != nullptr;
	     t = next) {
		next = LIST_NEXT(t, link);
		if (t->lock.handle == handle) {
			wal_transaction_end(t);
		}
	}
	pthread_mutex_unlock(&m->wal->lock);
}

bool wal_frames_may_keep(struct mount *m, uint64_t ino)
{
	bool may;

	if (m->wal->count == 0) {
		return false;
	}
	pthread_mutex_lock(&m->wal->lock);
	may = find(m, ino) != nullptr;
	pthread_mutex_unlock(&m->wal->lock);
	return may;
}

/* --- Writes --------------------------------------------------------------- */

static bool is_writer(const struct wal_transaction *t, const struct request *r)
{
	return r->handle != nullptr && r->handle->id == t->handle;
}

/* WF1. The writer of an older transaction has no write lock any more. If the kernel
 * has pages of the file, programs read these without a request. */
static bool is_plain_write(const struct wal_transaction *t, struct request *r)
{
	struct mount *m = r->mount;
	uint64_t session = locker_fence(m->locker, t->lock.ino, t->lock.handle);
	const struct wal_transaction *older = LIST_NEXT(t, link);

	while (older != nullptr && !is_writer(older, r)) {
		older = LIST_NEXT(older, link);
	}
	return older == nullptr && !r->fi.writepage &&
	       !(r->fi.flags & O_DSYNC) && !(r->op.flags & FS_APPEND) &&
	       (r->op.fence == 0 || r->op.fence == session) &&
	       kv_session_is_confirmed(m->kv, session) &&
	       !handle_has_pages(&m->handles, r->handle) &&
	       !handles_is_truncating(&m->handles, r->ino);
}

/* Make the handle of r the writer of t, if r can begin a frame. */
static void adopt(struct wal_transaction *t, struct request *r,
		  const struct fs_origin *origin)
{
	struct kv_view *view = kv_view_open(r->mount->kv);
	CLEANUP(buffer_deinit) struct buffer header = {};
	struct fs_attr attr;

	if (fs_read(&view->reader, r->ino, 0, WAL_HEADER_BYTES, &header,
		    &attr) == 0 &&
	    r->offset <= attr.size &&
	    wal_cursor_init(&t->cursor, buffer_bytes(&header), r->offset)) {
		t->handle = r->handle->id;
		t->process = r->fi.lock_owner;
		t->op.offset = r->offset;
		t->op.flags = r->op.flags;
		t->op.origin = *origin;
		t->op.caller_fence = *caller_fence_of(r);
		r->handle->has_written = true;
	}
	kv_view_close(r->mount->kv, view);
}

/* r's own bytes stay out of the takeover state, which has the request. */
static void carry(struct wal_transaction *t, struct request *r)
{
	buffer_append_bytes(&t->bytes, r->op.data);
	t->is_in_flight = true;
	r->wal.carried = t;
	r->op.offset = t->op.offset;
	r->op.data = buffer_bytes(&t->bytes);
}

static bool keep(struct wal_transaction *t, struct request *r,
		 const struct fs_origin *origin)
{
	struct wal_cursor next;

	if (!is_plain_write(t, r)) {
		return false;
	}
	if (t->handle == 0) {
		adopt(t, r, origin);
	}
	next = t->cursor;
	if (!is_writer(t, r) ||
	    !wal_cursor_advance(&next, r->offset, r->op.data)) {
		return false;
	}
	if (!next.awaits_page &&
	    (next.is_commit ||
	     next.pos + WAL_FRAME_HEADER_BYTES + next.page_bytes >
		     t->op.offset + LIMIT_WRITE_BYTES)) {
		t->keeps_more = !next.is_commit;
		carry(t, r);
	} else if (!wal_transaction_append(t, r->op.data)) {
		return false;
	}
	t->cursor = next;
	return r->wal.carried == nullptr;
}

bool wal_frames_keep(struct request *r)
{
	struct mount *m = r->mount;
	struct wal_transaction *t;
	struct fs_origin origin = {};
	bool is_kept;

	if (m->wal->count == 0 || fences_stop(r, FENCES_OF_LOCKS)) {
		return false;
	}
	pthread_mutex_lock(&m->wal->lock);
	t = find(m, r->ino);
	if (t != nullptr && t->handle == 0 && !r->fi.writepage) {
		/* Read from /proc what adopt() needs. */
		pthread_mutex_unlock(&m->wal->lock);
		origin = request_origin(r);
		(void)caller_fence_of(r);
		pthread_mutex_lock(&m->wal->lock);
		t = find(m, r->ino);
	}
	is_kept = t != nullptr && !t->is_in_flight && t->error == 0 &&
		  keep(t, r, &origin);
	pthread_mutex_unlock(&m->wal->lock);
	return is_kept;
}

void wal_frames_written(struct request *r, int error)
{
	struct wal_transaction *t = r->wal.carried;

	if (t != nullptr) {
		r->wal.carried = nullptr;
		r->op.offset = r->offset;
		r->op.data = (struct bytes){.size = t->cursor.page_bytes};
		pthread_mutex_lock(&r->mount->wal->lock);
		wal_transaction_settle(t, error);
		pthread_mutex_unlock(&r->mount->wal->lock);
	}
}

/* --- Other requests (WF2) ------------------------------------------------- */

static bool releases_lock(const struct wal_transaction *t,
			  const struct request *r)
{
	const struct fs_lock *lock = &r->call.lock;

	return r->ino == t->lock.ino && lock->owner == t->lock.owner &&
	       lock->type != FS_EXCLUSIVE &&
	       lock->first <= SQLITE_WRITE_LOCK_BYTE &&
	       lock->last >= SQLITE_WRITE_LOCK_BYTE;
}

/* A transaction that restarts the file writes its header before the first frame. */
static bool concerns(const struct wal_transaction *t, const struct request *r)
{
	switch (r->wal.access) {
	case WAL_UNLOCK:
		return releases_lock(t, r);
	case WAL_CLOSE:
		/* A child closes its copy of the descriptor at execve(2). */
		return (is_writer(t, r) || r->handle->id == t->lock.handle) &&
		       r->fi.lock_owner == t->process;
	case WAL_READ:
		return r->ino == t->op.ino &&
		       r->offset + r->size > t->op.offset;
	case WAL_CHANGE:
		return (r->ino == t->op.ino || r->op.source == t->op.ino) &&
		       t != r->wal.carried &&
		       (t->handle != 0 ||
			r->op.offset + r->op.data.size != WAL_HEADER_BYTES);
	default:
		return r->ino == t->op.ino;
	}
}

static bool needs_bytes(const struct wal_transaction *t,
			const struct request *r)
{
	return r->wal.access == WAL_CHANGE ||
	       (is_writer(t, r) &&
		(r->wal.access == WAL_READ || r->wal.access == WAL_SYNC));
}

/* A process also loses its lock if it closes any descriptor of NAME-shm, but SQLite
 * then goes on writing. So that unlock, which names no handle, does not end WF4. */
static bool ends(const struct wal_transaction *t, const struct request *r)
{
	bool has_landed = t->error == 0 && t->bytes.size == 0;

	return r->wal.access == WAL_UNLOCK
		       ? has_landed || r->call.lock.handle != 0
		       : has_landed && r->wal.access == WAL_CHANGE;
}

/* What a request has to do before it passes. */
struct obstacle {
	struct wal_transaction *to_send;
	bool must_wait;
	int error;
};

/* The lock is held. This may free t. */
static void examine(struct wal_transaction *t, struct request *r,
		    struct obstacle *o)
{
	if (t->bytes.size > 0 && (needs_bytes(t, r) || !r->wal.lacks_quorum)) {
		r->wal.needs_bytes = needs_bytes(t, r);
		o->to_send = t->is_in_flight ? nullptr : t;
		o->must_wait = t->is_in_flight = true;
		t->keeps_more = false;
	} else if (ends(t, r)) {
		wal_transaction_end(t);
	} else if (t->error != 0 && is_writer(t, r) && needs_bytes(t, r)) {
		/* See databases_fenced_read_error(). */
		o->error = r->wal.access == WAL_READ && t->error == EIO
				   ? ENOLCK
				   : t->error;
	}
}

/* An earlier daemon may have proposed the change, and then no error can undo it. */
static int result_of(const struct request *r, int error)
{
	enum kv_outcome outcome =
		error != 0 && r->wal.access == WAL_CHANGE
			? pending_outcome(r->pending.record, r->done_bytes)
			: KV_NOT_APPLIED;

	return outcome == KV_APPLIED   ? 0
	       : outcome == KV_UNKNOWN ? ETIMEDOUT
				       : error;
}

static void try_to_pass(struct request *r, int error);

static void paused(struct request *r, int error)
{
	if (error != 0 || r->wal.needs_bytes) {
		try_to_pass(r, error);
	} else {
		request_barrier(r, KV_READS_FRESH, try_to_pass);
	}
}

/* This is rare, so the request polls. That lets it notice signals and a lost quorum. A
 * barrier that was refused with EAGAIN shows neither. */
static void try_to_pass(struct request *r, int error)
{
	bool may_fail = r->wal.needs_bytes ||
			(r->wal.access == WAL_READ && error == EINTR);
	struct obstacle o = {.error = may_fail ? error : 0};
	struct mount *m = r->mount;
	struct wal_transaction *next;

	r->wal.lacks_quorum =
		(error != EAGAIN && (error != 0 || r->fell_back)) ||
		request_is_late(r);
	pthread_mutex_lock(&m->wal->lock);
	for (struct wal_transaction *t = LIST_FIRST(&m->wal->all);
	     t != nullptr && !o.must_wait && o.error == 0; t = next) {
		next = LIST_NEXT(t, link);
		if (t->number <= r->wal.last_number && concerns(t, r)) {
			examine(t, r, &o);
		}
	}
	pthread_mutex_unlock(&m->wal->lock);
	if (o.to_send != nullptr) {
		wal_transaction_send(o.to_send);
	}
	if (o.must_wait) {
		request_keep_data(r);
		request_pause(r, paused);
	} else {
		r->error = r->wal.earlier_error;
		stages_resume(r, result_of(r, o.error));
	}
}

int wal_frames_await(struct request *r, enum wal_access access)
{
	if (r->mount->wal->count == 0) {
		return 0;
	}
	r->wal.access = access;
	r->wal.last_number = r->mount->wal->last_number;
	r->wal.earlier_error = r->error;
	try_to_pass(r, 0);
	return STAGE_WAITS;
}
