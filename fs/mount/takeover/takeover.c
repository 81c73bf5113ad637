/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/takeover/takeover.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <linux/mount.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "fs/mount/cache/mapped_files.h"
#include "fs/mount/fence/handle_fence.h"
#include "fs/mount/inotify/close_queue.h"
#include "fs/mount/ioctl/registered_file.h"
#include "fs/mount/ops/truncate_order.h"
#include "fs/mount/takeover/kernel_request.h"
#include "fs/mount/takeover/repair_wait.h"

enum {
	PROTOCOL_MINOR_MIN =
		29, /* Linux 5.1, for kernel_request_is_awaited() */
	/* A request that has outlived this many daemons may be the cause of
	 * their crashes. */
	REPLAYS_MAX = 10,
};

/* --- The mount as the last daemon left it --------------------------------- */

static bool is_connected(int device)
{
	struct pollfd wait = {.fd = device};

	return poll(&wait, 1, 0) == 0;
}

/* INIT is the first request, and its record is never removed. */
static bool is_kernel_too_old(const struct takeover_state *state)
{
	struct buffer request = {0};
	uint32_t slot = 0;
	uint32_t minor;

	if (takeover_state_next(state, TAKEOVER_STATE_REQUESTS, &slot) ==
	    NULL) {
		return false;
	}
	takeover_state_attachment(state, TAKEOVER_STATE_REQUESTS, slot,
				  &request);
	memcpy(&minor,
	       request.data + sizeof(struct fuse_in_header) +
		       offsetof(struct fuse_init_in, minor),
	       sizeof minor);
	buffer_deinit(&request);
	return minor < PROTOCOL_MINOR_MIN;
}

const char *takeover_obstacle(const struct takeover_state *state, int device)
{
	if (!is_connected(device) || takeover_is_unmounted(state)) {
		return "it has ended";
	}
	if (takeover_state_head(state)->unrecorded > 0) {
		return "too many files are open, or too many calls wait";
	}
	return is_kernel_too_old(state) ? "that needs Linux 5.1" : NULL;
}

bool takeover_is_unmounted(const struct takeover_state *state)
{
	struct mount_table_watch watch;
	bool is;

	mount_table_watch_again(&watch, &takeover_state_head(state)->mount);
	is = mount_table_is_unused(&watch);
	mount_table_unwatch(&watch);
	return is;
}

/* Return the directory with the controls of FUSE. A container may have none
 * mounted, so root makes a mount that is attached nowhere. */
static int open_controls(void)
{
	int context = (int)syscall(SYS_fsopen, "fusectl", FSOPEN_CLOEXEC);
	int directory = -1;

	if (context >= 0) {
		(void)syscall(SYS_fsconfig, context, FSCONFIG_CMD_CREATE, NULL,
			      NULL, 0);
		directory =
			(int)syscall(SYS_fsmount, context, FSMOUNT_CLOEXEC, 0);
		close(context);
	}
	return directory >= 0
		       ? directory
		       : open("/sys/fs/fuse/connections", O_PATH | O_CLOEXEC);
}

/* The dead mount stays, or programs would write into the directory below it.
 * While the device is connected, no other mount has its number. */
void takeover_abort(const struct takeover_state *state, int device)
{
	char *name = mem_printf("./%s/abort",
				takeover_state_head(state)->mount.device +
					strlen("0:"));
	int directory = open_controls();
	int fd = openat(directory, name, O_WRONLY | O_CLOEXEC);

	if (is_connected(device) && (fd < 0 || write(fd, "1", 1) != 1)) {
		log_warn("cannot abort the mount; if calls hang, run: umount "
			 "-f %s",
			 takeover_state_head(state)->mountpoint);
	}
	if (fd >= 0) {
		close(fd);
	}
	if (directory >= 0) {
		close(directory);
	}
	mem_free(name);
}

void takeover_list_saved_results(const struct takeover_state *state,
				 struct kv_session_resume *s,
				 struct buffer *memory)
{
	static const struct fs_op no_such_inode = {.kind = FS_OP_SETATTR,
						   .ino = UINT64_MAX};
	struct pending_record *record;
	uint32_t slot = 0;
	size_t pos;

	while ((record = takeover_state_next(state, TAKEOVER_STATE_REQUESTS,
					     &slot)) != NULL) {
		void *saved_result = &record->saved_result;

		buffer_append(memory, &saved_result, sizeof saved_result);
	}
	pos = memory->size;
	fs_op_encode(&no_such_inode, memory);
	s->saved_results = (void *)memory->data;
	s->saved_result_count = pos / sizeof(void *);
	s->void_operation = bytes_of(memory->data + pos, memory->size - pos);
}

/* --- Unanswered requests -------------------------------------------------- */

static bool is_recorded(const struct takeover_state *state, uint64_t unique)
{
	const struct pending_record *record;
	uint32_t slot = 0;

	do {
		record = takeover_state_next(state, TAKEOVER_STATE_REQUESTS,
					     &slot);
	} while (record != NULL && record->unique != unique);
	return record != NULL;
}

static void record_inboxes(struct mount *m)
{
	struct takeover_state *state = m->config.takeover_state;

	for (size_t i = 0; i < TAKEOVER_STATE_INBOXES; i++) {
		const struct fuse_in_header *request =
			takeover_state_inbox(state, i);

		if (request->len > 0 && !is_recorded(state, request->unique) &&
		    kernel_request_is_awaited(m, request->unique)) {
			(void)pending_begin(state,
					    bytes_of(request, request->len));
		}
	}
}

static int by_arrival(const void *a, const void *b)
{
	const struct pending *p = a, *q = b;

	return (p->unique > q->unique) - (p->unique < q->unique);
}

/* Remove the records of requests that the last daemon has answered just before
 * it exited. Return the others, oldest first; mem_free() the result. */
static struct pending *list_pending(struct mount *m, size_t *count)
{
	struct takeover_state *state = m->config.takeover_state;
	struct pending *all =
		mem_alloc(((size_t)takeover_state_head(state)
				   ->used[TAKEOVER_STATE_REQUESTS] +
			   1) *
			  sizeof *all);
	struct pending p = {0};

	*count = 0;
	while ((p.record = takeover_state_next(state, TAKEOVER_STATE_REQUESTS,
					       &p.slot)) != NULL) {
		p.unique = p.record->unique;
		if (p.unique == 0 || p.record->opcode == FUSE_INIT ||
		    kernel_request_is_awaited(m, p.unique)) {
			all[(*count)++] = p;
		} else {
			pending_end(state, &p);
		}
	}
	qsort(all, *count, sizeof *all, by_arrival);
	return all;
}

/* Could the request fail without leaving a handle, a lock or a change
 * behind? */
static bool may_fail(const struct pending_record *record)
{
	switch (record->opcode) {
	case FUSE_INIT:
	case FUSE_SETLK:
	case FUSE_SETLKW:
	case FUSE_FLUSH:
	case FUSE_RELEASE:
	case FUSE_RELEASEDIR:
		return false;
	default:
		return record->done_bytes == 0 &&
		       pending_outcome(record, 0) == KV_NOT_APPLIED;
	}
}

/* libfuse needs INIT before any other request. The kernel ignores the reply. */
static void replay(struct mount *m, struct pending p)
{
	struct buffer request = {0};

	takeover_state_attachment(m->config.takeover_state,
				  TAKEOVER_STATE_REQUESTS, p.slot, &request);
	if (++p.record->replays > REPLAYS_MAX && may_fail(p.record)) {
		log_error("a request fails because it has outlived too many "
			  "daemons opcode=%u",
			  p.record->opcode);
		kernel_request_fail(m, p, buffer_bytes(&request), EIO);
	} else {
		request_serve(m,
			      &(struct fuse_buf){.mem = request.data,
						 .size = request.size},
			      p);
	}
	buffer_deinit(&request);
}

static bool is_open(void *context, uint64_t handle)
{
	return handles_get(&((struct mount *)context)->handles, handle) != NULL;
}

void takeover_resume(struct mount *m)
{
	struct pending *all;
	size_t count;
	size_t i = 0;

	kv_await_saved_results(m->kv);
	m->repair_wait = repair_wait_new(m);
	record_inboxes(m);
	all = list_pending(m, &count);
	attr_cache_inherit(m->attrs);
	handles_restore(&m->handles, &m->inodes);
	handle_fence_restore(&m->handles);
	for (; i < count && all[i].unique == 0; i++) {
		/* The restored handle has the outcome of this truncation. */
		pending_end(m->config.takeover_state, &all[i]);
	}
	mapped_files_resume(m);
	truncate_order_resume(m);
	locker_resume(m->locker, is_open);
	registered_file_start(m);
	for (; i < count; i++) {
		replay(m, all[i]);
	}
	mem_free(all);
	close_queue_resume(m->closes);
	kv_resume(m->kv);
	invalidate_queue_add_all(&m->invalidations);
	log_info("took over the mount at %s", m->config.mountpoint);
}
