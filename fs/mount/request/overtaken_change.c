/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/request/overtaken_change.h"

#include <fcntl.h>
#include <linux/fuse.h>
#include <sys/param.h>

#include "base/log_limit.h"
#include "fs/mount/kernel/caller.h"
#include "fs/mount/request/call_start.h"
#include "fs/tree/ops/overtaken.h"
#include "fs/tree/records/backlink.h"

/* The cluster clock may be a little slow, and the tree must not miss an outage. */
enum { LATE_MS = LIMIT_OUTAGE_MS * 3 / 4 };

/* --- Which changes (OC1) -------------------------------------------------- */

static bool changes_content(const struct request *r)
{
	switch (r->op.kind) {
	case FS_OP_WRITE:
		return r->opcode == FUSE_WRITE && !r->fi.writepage;
	case FS_OP_SETATTR:
		return r->opcode == FUSE_SETATTR &&
		       (r->op.valid & FS_SET_SIZE) != 0;
	case FS_OP_COPY:
	case FS_OP_PUNCH:
	case FS_OP_ZERO:
		return true;
	default:
		return false;
	}
}

static bool destroys_name(const struct request *r)
{
	return r->kind == METRIC_REMOVE ||
	       (r->kind == METRIC_RENAME && (r->op.flags & FS_NOREPLACE) == 0);
}

/* --- Shared logs (OC5) ---------------------------------------------------- */

/* Someone has made the file this long. Unless a write of this node may have, that was another
 * node. */
static void note_size(const struct request *r, uint64_t size)
{
	struct handles *h = &r->mount->handles;
	struct open_inode *inode = r->handle->inode;
	struct handle *handle;

	if (r->handle->waits.is_shared_log || size <= inode->waits.own_size) {
		return;
	}
	pthread_mutex_lock(&h->lock);
	LIST_FOREACH (handle, &inode->handles, inode_link) {
		if (inode->writes == 1 && inode->waits.knows_size) {
			handle->waits.is_shared_log = true;
			handles_save_locked(h, handle);
		}
	}
	pthread_mutex_unlock(&h->lock);
}

static void set_own_size(const struct request *r, uint64_t size)
{
	r->handle->inode->waits.own_size = size;
	r->handle->inode->waits.knows_size = true;
}

static bool appends_to_shared_log(const struct request *r)
{
	struct fs_attr attr;

	if (r->handle == nullptr || (r->op.flags & FS_APPEND) == 0) {
		return false;
	}
	if (r->handle->waits.is_shared_log ||
	    (!r->handle->waits.was_synced && (r->fi.flags & O_DSYNC) == 0)) {
		return true;
	}
	if (fs_getattr(kv_newest(r->mount->kv), r->ino, &attr) == 0 &&
	    attr.version <= r->start.moment.index) {
		note_size(r, attr.size);
	}
	return r->handle->waits.is_shared_log;
}

void overtaken_change_on_open(const struct request *r)
{
	if (r->handle->is_writable) {
		r->handle->waits.opened_index = kv_applied(r->mount->kv);
		set_own_size(r, r->attr.size);
	}
}

void overtaken_change_on_sync(const struct request *r)
{
	if (!atomic_exchange(&r->handle->waits.was_synced, true)) {
		handle_save(&r->mount->handles, r->handle);
	}
}

/* --- Proposing ------------------------------------------------------------ */

/* OC4. A write of whole blocks is most likely the first of several. */
static bool replaces_content(const struct request *r)
{
	enum { BLOCK_BYTES = 4096 };

	return (r->op.flags & FS_TRUNCATE) != 0 &&
	       r->op.data.size % BLOCK_BYTES != 0;
}

static bool is_exempt(const struct request *r)
{
	return r->op.fence != 0 || replaces_content(r) ||
	       kv_level(r->mount->kv) < FS_LEVEL_UNDO ||
	       appends_to_shared_log(r);
}

/* The path comes last, because a long line is cut. */
static void log_refusal(const struct request *r, pid_t process)
{
	static struct log_limit limit;
	struct kv_reader *state = kv_newest(r->mount->kv);
	const struct fs_op *op = &r->op;
	char name[FS_PROCESS_BYTES + 1];
	CLEANUP(buffer_deinit) struct buffer path = {};
	int rc = op->kind == FS_OP_RENAME
			 ? fs_path(state, op->new_dir, op->new_name, &path)
		 : op->dir != 0 ? fs_path(state, op->dir, op->name, &path)
				: fs_display_path(state, op->ino, &path);

	caller_name(process, name, sizeof name);
	log_limit_warn(
		&limit, clock_ms(),
		"a change has waited through an outage, and fails with EIO "
		"because another node has changed the file; if the program "
		"runs there now, stop it here, and else let it open and read "
		"the file again: "
		"pid=%d process=%s path=%s",
		(int)process, name, rc == 0 ? buffer_text(&path) : "?");
}

/* An overtaken descriptor stays refused. A write that replaces the whole content is exempt (OC3 and
 * OC4). */
static bool may_write(const struct request *r, const struct handle *handle)
{
	if (handle->waits.is_overtaken) {
		return false;
	}
	if ((r->op.flags & FS_TRUNCATE) != 0 && handle->deferred.is_overtaken &&
	    !is_exempt(r)) {
		log_refusal(r, caller_process(fuse_req_ctx(r->req)->pid));
		return false;
	}
	return true;
}

bool overtaken_change_prepare(struct request *r, struct fs_op *proposed)
{
	const struct call_moment *start = &r->start.moment;
	bool is_of_content = changes_content(r);

	if (is_of_content && r->handle != nullptr && !may_write(r, r->handle)) {
		return false;
	}
	r->start.is_checked =
		(is_of_content || destroys_name(r)) && !is_exempt(r);
	if (r->start.is_checked) {
		request_keep_data(r); /* it may be proposed again (OC2) */
		proposed->wait.since = start->index;
		if (start->ms != 0) {
			proposed->wait.due_ns = kv_cluster_time_at(
				r->mount->kv,
				start->ms + LATE_MS + r->start.slack_ms);
		}
	}
	return true;
}

/* --- The verdict ---------------------------------------------------------- */

static bool holds_lock(const struct request *r, pid_t process)
{
	struct locker *l = r->mount->locker;

	return r->handle != nullptr &&
	       (locker_fence(l, r->ino, r->handle->id) != 0 ||
		locker_process_has_record_lock(l, (uint32_t)process, r->ino));
}

/* The journal of a busy cluster may no longer tell that only this node has changed the file. */
static void note_alone(const struct request *r)
{
	struct inode_waits *w = &r->handle->inode->waits;

	pthread_mutex_lock(&r->mount->handles.lock);
	w->alone_since = r->start.moment.index;
	w->alone_until = r->result.attr.version;
	pthread_mutex_unlock(&r->mount->handles.lock);
}

static uint64_t first_doubt(const struct request *r)
{
	uint64_t since = r->start.moment.index;

	if (r->handle != nullptr) {
		const struct inode_waits *w = &r->handle->inode->waits;

		pthread_mutex_lock(&r->mount->handles.lock);
		since = w->alone_since <= since ? MAX(since, w->alone_until)
						: since;
		pthread_mutex_unlock(&r->mount->handles.lock);
	}
	return since;
}

/* A store that fails counts as another node's change. */
static bool was_changed_by_others(const struct request *r,
				  const struct fs_op *op, bool is_by_path)
{
	struct mount *m = r->mount;
	uint64_t since = first_doubt(r);
	struct kv_view *view = kv_view_open(m->kv);
	int rc = fs_examine_overtaken(&view->reader, op, since,
				      m->common.node_name, is_by_path);

	kv_view_close(m->kv, view);
	return rc != 0;
}

/* The program's other descriptors of the overtaken file fail, too (call_start.h, CS4). */
static void stop_writers(const struct request *r)
{
	struct handles *h = &r->mount->handles;
	struct handle *handle;

	pthread_mutex_lock(&h->lock);
	r->handle->waits.is_overtaken = true;
	LIST_FOREACH (handle, &r->handle->inode->handles, inode_link) {
		if (handle->is_writable &&
		    handle->process == r->handle->process &&
		    handle->waits.failed_index == 0 &&
		    handle->waits.opened_index <= r->start.moment.index) {
			handle->waits.failed_index = r->start.moment.index;
			handles_save_locked(h, handle);
		}
	}
	handles_save_locked(h, r->handle);
	pthread_mutex_unlock(&h->lock);
}

static void refuse(struct request *r, pid_t process)
{
	if (r->handle != nullptr) {
		stop_writers(r);
	}
	log_refusal(r, process);
	r->next(r, EIO);
}

/* On a node that lags, each attempt would be late. So the next gets the time that r has taken. */
static void examine(struct work *work)
{
	struct request *r = CONTAINER_OF(work, struct request, work);
	pid_t process = caller_process(fuse_req_ctx(r->req)->pid);
	struct call_moment now = call_start_now(r->mount->kv);

	if (!call_start_precedes_outage(r)) {
		r->start.slack_ms = clock_ms() - r->arrived_ms;
	} else if (!holds_lock(r, process) &&
		   was_changed_by_others(r, &r->op, r->handle == nullptr)) {
		refuse(r, process);
		return;
	}
	call_start_set(r, now);
	r->start.is_renewed = true;
	request_propose(r, &r->op, r->next);
}

/* The next piece of a long copy begins now. */
static void on_success(struct request *r)
{
	if (r->op.flags & FS_APPEND) {
		note_size(r, r->result.offset);
	}
	set_own_size(r, r->result.attr.size);
	if (r->start.is_checked && !r->start.is_renewed &&
	    call_start_precedes_outage(r)) {
		note_alone(r);
	}
	if (r->handle->waits.failed_index != 0 && changes_content(r)) {
		r->handle->waits.failed_index = 0;
		handle_save(&r->mount->handles, r->handle);
	}
	if (r->op.kind != FS_OP_WRITE) {
		call_start_set(r, call_start_now(r->mount->kv));
	}
}

void overtaken_change_conclude(struct request *r, int error)
{
	call_start_on_result(r);
	if (error == FS_OVERTAKEN) {
		r->work.run =
			examine; /* the journal may be long: not on kv's thread */
		workers_submit(&r->mount->common.workers, &r->work);
		return;
	}
	if (error == 0 && r->handle != nullptr && !r->fi.writepage &&
	    r->result.attr.ino == r->handle->inode->ino &&
	    r->op.ino == r->result.attr.ino) {
		on_success(r);
	}
	r->next(r, error);
}

void overtaken_change_on_failure(struct request *r, int error)
{
	if (r->handle == nullptr || !changes_content(r) ||
	    (error != ETIMEDOUT && error != EROFS && error != EINTR)) {
		return;
	}
	r->handle->inode->waits.knows_size = false; /* it may still land */
	if (!is_exempt(r) && call_start_precedes_outage(r)) {
		r->handle->waits.failed_index = r->start.moment.index;
		handle_save(&r->mount->handles, r->handle);
	}
}

bool overtaken_change_hits_open(const struct request *r)
{
	return r->attr.version > r->start.moment.index &&
	       kv_level(r->mount->kv) >= FS_LEVEL_UNDO &&
	       call_start_precedes_outage(r) &&
	       was_changed_by_others(r, &(struct fs_op){.ino = r->ino}, true);
}
