/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/ioctl/run.h"

#include <errno.h>
#include <string.h>

#include "fs/mount/fence/enrollments.h"
#include "fs/mount/handle/handle_fence.h"
#include "fs/mount/ioctl/dispatch.h"
#include "fs/mount/request/caller_fence.h"
#include "fs/mount/request/caller_rights.h"
#include "fs/tree/lock/run.h"

static_assert((int)RAFTFS_COMMAND_BYTES == LIMIT_RUN_COMMAND_BYTES + 1 &&
		      (int)RAFTFS_DELAY_MS_MAX == (int)LIMIT_RUN_DELAY_MS,
	      "fs/control/ioctl.h and base/limits.h agree");

/* Return the session in which the handle has its lock; 0: it has none. */
static uint64_t session_of(const struct request *r)
{
	return locker_fence(r->mount->locker, r->ino, r->handle->id);
}

static void reply(struct request *r, int error)
{
	if (error != 0) {
		request_reply_error(r, error);
	} else {
		request_reply_ioctl(r, nullptr, 0);
	}
}

/* The kernel has not judged this, because a lock file is usually opened for reading.
 * Opened for writing, it would wake watchers, and could not be executed. */
static bool may_write(const struct request *r)
{
	return r->handle->is_writable ||
	       caller_rights_may_write(r->req, r->ino);
}

static struct fs_op operation_of(const struct request *r, enum fs_op_kind kind,
				 const struct raftfs_run *run)
{
	bool is_reader = !may_write(r);

	return (struct fs_op){
		.kind = kind,
		.flags = is_reader ? FS_BY_READER : 0,
		.ino = r->ino,
		.handle = r->handle->id,
		.cooldown_ms = run->cooldown_ms < INT64_MAX ? run->cooldown_ms
							    : INT64_MAX,
	};
}

/* Only an entry has the time of the leader. */
void ioctl_run_check(struct request *r, const void *argument)
{
	struct raftfs_run run;
	struct fs_op op;

	memcpy(&run, argument, sizeof run);
	if ((run.flags & ~(uint32_t)RAFTFS_RUN_OR_GRANT) != 0) {
		request_reply_error(r, EINVAL);
		return;
	}
	op = operation_of(r, FS_OP_RUN_CHECK, &run);
	op.flags |= run.flags & RAFTFS_RUN_OR_GRANT ? FS_OR_GRANT : 0;
	request_propose(r, &op, reply);
}

/* r->text has the caller's argument. */
static void begin_applied(struct request *r, int error)
{
	struct raftfs_run run;

	if (error != 0) {
		request_reply_error(r, error);
		return;
	}
	memcpy(&run, r->text.data, sizeof run);
	run.fence = r->result.run_fence;
	request_reply_ioctl(r, &run, sizeof run);
}

/* The grant may be long ago, and the reply may be late. Neither matters, because
 * the caller counts the delay from its call. */
void ioctl_run_begin(struct request *r, const void *argument)
{
	struct raftfs_run run;
	struct fs_op op;

	memcpy(&run, argument, sizeof run);
	if (run.flags != 0 || run.delay_ms > RAFTFS_DELAY_MS_MAX ||
	    memchr(run.command, 0, sizeof run.command) == nullptr) {
		request_reply_error(r, EINVAL);
		return;
	}
	op = operation_of(r, FS_OP_RUN_BEGIN, &run);
	op.fence = session_of(r);
	op.delay_ms = run.delay_ms;
	op.data = bytes_of_text(run.command);
	if (op.fence == 0) {
		request_reply_error(r, ENOLCK);
		return;
	}
	buffer_append(&r->text, &run, sizeof run);
	request_propose(r, &op, begin_applied);
}

void ioctl_run_enroll(struct request *r, const void *)
{
	const struct fuse_ctx *caller = fuse_req_ctx(r->req);
	struct fs_run_lock lock = {r->ino, r->handle->id};
	int error = caller_fence_check_lock(r->mount, lock);

	if (error == 0) {
		error = enrollments_add(r->mount->config.enrollments, lock,
					caller->pid, caller->uid);
	}
	reply(r, error);
}

static void confirm_ready(struct request *r, int error)
{
	struct kv *kv = r->mount->kv;
	uint64_t session = session_of(r);
	struct kv_view *view;

	if (kv_session_has_ended(kv, session)) {
		error = EIO; /* this is known even without a quorum */
	} else if (error != 0) {
		error = error == EINTR ? EINTR : ETIMEDOUT;
	} else {
		view = kv_view_open(kv);
		error = -fs_run_confirm(&view->reader, r->ino, session,
					r->handle->id);
		kv_view_close(kv, view);
	}
	reply(r, error == ECANCELED || error == EUCLEAN ? EIO : error);
}

/* The barrier is strict whatever --reads says. A lease would add its own
 * assumption about clocks, and a fallback would be no evidence at all. */
void ioctl_run_confirm(struct request *r, const void *)
{
	request_barrier(r, KV_READS_STRICT, confirm_ready);
}

static void on_interrupt(fuse_req_t req, void *context)
{
	locker_interrupt(mount_of(req)->locker, context);
}

static void end_done(struct locker_call *call)
{
	struct request *r = CONTAINER_OF(call, struct request, call);

	fuse_req_interrupt_func(r->req, nullptr, nullptr);
	caller_fence_end(r->mount, r->handle->id);
	reply(r, call->error);
}

static void end_now(struct request *r, int)
{
	r->call = (struct locker_call){
		.ino = r->ino,
		.lock = {.flags = FS_LOCK_FLOCK | FS_LOCK_RUN,
			 .last = FS_LOCK_END,
			 .owner = r->handle->id,
			 .handle = r->handle->id},
		.done = end_done,
	};
	fuse_req_interrupt_func(r->req, on_interrupt, &r->call);
	locker_set(r->mount->locker, &r->call);
}

/* The fence would refuse a write-back that follows the unlock (handle_fence.h, HF4).
 * A file may stay open in a process that outlives the run, so its release is awaited
 * only while write-backs keep coming. */
static bool awaits_stores(struct request *r)
{
	struct handles *h = &r->mount->handles;
	struct fs_run_lock lock = {r->ino, r->handle->id};
	bool is_mapped = handle_fence_is_mapped(h, lock);
	uint64_t now_ms = clock_ms();

	if (caller_fence_is_writing_back(h, lock)) {
		r->busy_ms = now_ms;
	} else if (!is_mapped || now_ms >= r->busy_ms + LIMIT_WRITE_BACK_MS) {
		return false;
	}
	return now_ms < r->arrived_ms + r->mount->config.timeout_ms;
}

/* As for any unlock, the next lock owner must see what was stored in memory maps. */
static void end_run(struct work *work)
{
	struct request *r = CONTAINER_OF(work, struct request, work);

	if (awaits_stores(r)) {
		workers_submit_later(&r->mount->common.workers, work);
	} else if (handle_has_pages(&r->mount->handles, r->handle)) {
		request_drop_pages(r, r->ino, 0, end_now);
	} else {
		end_now(r, 0);
	}
}

void ioctl_run_end(struct request *r, const void *)
{
	r->busy_ms = r->arrived_ms;
	r->work.run = end_run;
	end_run(&r->work);
}
