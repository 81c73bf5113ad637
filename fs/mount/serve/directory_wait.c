/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/serve/directory_wait.h"

#include <errno.h>
#include <fcntl.h>

#include "base/mem.h"
#include "fs/mount/fence/directory_locks.h"
#include "fs/mount/hard/soft_callers.h"
#include "fs/mount/kernel/caller.h"
#include "fs/mount/kernel/kernel_format.h"
#include "fs/mount/saved/kernel_request.h"
#include "fs/mount/serve/refusal.h"
#include "fs/mount/virtual/status_files.h"

enum use { USE_NONE, USE_LOOK, USE_READ, USE_CHANGE };

struct waiter {
	struct work work;
	struct mount *mount;
	struct buffer request;
	struct pending pending;
	struct hard_wait wait;
	directory_wait_next next;
};

static bool opens_for_writing(struct bytes request)
{
	struct fuse_open_in in;

	return kernel_request_arguments(request, &in, sizeof in) &&
	       (in.flags & O_ACCMODE) != O_RDONLY;
}

/* A write-back belongs to no caller. Closes and unlocks must never wait. */
static enum use use_of(struct bytes request)
{
	struct fuse_write_in in;

	switch (kernel_request_header(request).opcode) {
	case FUSE_LOOKUP:
	case FUSE_GETATTR:
	case FUSE_GETXATTR: /* the kernel asks for ACLs within a look-up */
	case FUSE_LISTXATTR:
	case FUSE_LSEEK:
		return USE_LOOK;
	case FUSE_OPEN:
		return opens_for_writing(request) ? USE_CHANGE : USE_READ;
	case FUSE_READ:
	case FUSE_READLINK:
	case FUSE_READDIR:
	case FUSE_READDIRPLUS:
		return USE_READ;
	case FUSE_WRITE:
		return kernel_request_is_direct_write(request, &in) ? USE_CHANGE
								    : USE_NONE;
	case FUSE_CREATE:
	case FUSE_MKNOD:
	case FUSE_MKDIR:
	case FUSE_SYMLINK:
	case FUSE_LINK:
	case FUSE_UNLINK:
	case FUSE_RMDIR:
	case FUSE_RENAME:
	case FUSE_RENAME2:
	case FUSE_SETATTR:
	case FUSE_SETXATTR:
	case FUSE_REMOVEXATTR:
	case FUSE_FALLOCATE:
	case FUSE_COPY_FILE_RANGE:
	case KERNEL_COPY_FILE_RANGE_64:
	case FUSE_IOCTL:
		return USE_CHANGE;
	default:
		return USE_NONE;
	}
}

/* Return as directory_locks_admit(). */
static int admit(struct mount *m, struct bytes request, bool waits_for_holder,
		 bool waits_for_quorum)
{
	struct fuse_in_header in = kernel_request_header(request);
	enum use use = use_of(request);
	int verdict;

	if (use == USE_NONE || in.pid == 0 || status_files_owns(in.nodeid)) {
		return 0;
	}
	verdict = directory_locks_admit(
		m->directory_locks,
		&(struct directory_use){(pid_t)in.pid, in.uid,
					use == USE_CHANGE, waits_for_holder,
					waits_for_quorum});
	return use == USE_LOOK && verdict != EINPROGRESS ? 0 : verdict;
}

static int ask_again(struct waiter *w)
{
	struct mount *m = w->mount;
	struct bytes request = buffer_bytes(&w->request);
	pid_t thread = (pid_t)kernel_request_header(request).pid;

	if (m->common.stopping || mount_has_left(&m->common)) {
		return ENOTCONN;
	}
	if (caller_is_killed(thread)) {
		return EINTR;
	}
	w->wait.is_limited = thread == 1 || soft_callers_has(thread);
	return admit(m, request,
		     clock_ms() < w->wait.since_ms + m->config.timeout_ms,
		     hard_patience(&m->hard, &w->wait) == 0);
}

static void waiter_run(struct work *work)
{
	struct waiter *w = CONTAINER_OF(work, struct waiter, work);
	struct mount *m = w->mount;
	int verdict = ask_again(w);

	if (verdict == EINPROGRESS) {
		if (clock_ms() < w->wait.since_ms + WORKERS_LATER_MS) {
			workers_submit_soon(&m->common.workers, work);
		} else {
			workers_submit_later(&m->common.workers, work);
		}
		return;
	}
	hard_wait_end(&m->hard, &w->wait);
	if (verdict != 0) {
		request_refuse(m, w->pending, buffer_bytes(&w->request),
			       verdict);
	} else {
		w->next(m,
			&(struct fuse_buf){.mem = w->request.data,
					   .size = w->request.size},
			w->pending);
	}
	buffer_deinit(&w->request);
	mem_free(w);
	mount_done(&m->common);
}

/* What an earlier daemon has proposed, it has also admitted. */
static bool has_begun(const struct pending *p)
{
	return pending_done_bytes(p) > 0 ||
	       pending_outcome(p->record, 0) != KV_NOT_APPLIED;
}

void directory_wait_serve(struct mount *m, const struct fuse_buf *buf,
			  struct pending pending, directory_wait_next next)
{
	struct bytes request = bytes_of(buf->mem, buf->size);
	int verdict = directory_locks_may_exist(m->directory_locks) &&
				      !has_begun(&pending)
			      ? admit(m, request, true, true)
			      : 0;
	struct waiter *w;

	if (verdict == 0) {
		next(m, buf, pending);
	} else if (verdict != EINPROGRESS) {
		request_refuse(m, pending, request, verdict);
	} else {
		w = mem_zalloc(sizeof *w);
		w->work.run = waiter_run;
		w->mount = m;
		w->pending = pending;
		w->wait.since_ms = clock_ms();
		w->next = next;
		buffer_append_bytes(&w->request, request);
		mount_busy(&m->common);
		workers_submit_soon(&m->common.workers, &w->work);
	}
}
