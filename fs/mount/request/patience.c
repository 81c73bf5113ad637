/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/request/patience.h"

#include <linux/fuse.h>

#include "base/mem.h"
#include "fs/mount/hard/soft_callers.h"
#include "fs/mount/kernel/caller.h"
#include "fs/mount/kernel/kubelet.h"
#include "fs/mount/request/fences.h"

enum { LOOK_MS = 250 };

/* Thousands of write-backs may ask about the same few processes. */
static bool was_killed_lately(pid_t process)
{
	static _Thread_local struct look {
		pid_t process;
		uint64_t ms;
		bool is_killed;
	} looks[64];
	struct look *look = &looks[(size_t)process % COUNT_OF(looks)];
	uint64_t now_ms = clock_ms();

	if (look->process != process || now_ms >= look->ms + WORKERS_LATER_MS) {
		*look = (struct look){process, now_ms,
				      caller_is_killed(process)};
	}
	return look->is_killed;
}

/* A program that exits by itself cannot be killed any more. It waits for its
 * stores, but not for the shared memory of a database, which holds no data. */
static bool holds_up_exit(struct request *r)
{
	bool is_memory = database_file_lock_byte(r->handle->kind) != UINT64_MAX;
	struct buffer mappers = {0};
	bool holds_up = false;
	struct mapper mapper;

	handles_list_mappers(&r->mount->handles, r->handle, &mappers);
	for (size_t pos = 0; pos < mappers.size && !holds_up;
	     pos += sizeof mapper) {
		memcpy(&mapper, mappers.data + pos, sizeof mapper);
		holds_up = was_killed_lately(mapper.process) ||
			   (is_memory && caller_is_exiting(mapper.process));
	}
	buffer_deinit(&mappers);
	return holds_up;
}

static bool must_be_limited(struct request *r, bool is_first_look)
{
	pid_t caller = fuse_req_ctx(r->req)->pid;

	if (r->fi.writepage) {
		return holds_up_exit(r);
	}
	if ((r->opcode == FUSE_FLUSH || r->opcode == FUSE_WRITE) &&
	    caller_is_killed(fences_process_of(r))) {
		return true;
	}
	return is_first_look && (r->opcode == FUSE_IOCTL || caller == 1 ||
				 soft_callers_has(caller) ||
				 kubelet_examines(r->opcode, caller));
}

/* A look into /proc may hold the locker's mutex, which applying entries needs too. If each
 * of thousands of requests looked every LOOK_MS, the node would do nothing else. So the
 * looks are scattered over a time that grows with the number of requests. */
static uint64_t next_look_ms(const struct request *r, uint64_t now_ms)
{
	return now_ms + LOOK_MS +
	       (r->pending.unique + now_ms) %
		       mount_busy_count(&r->mount->common);
}

int patience_of(struct request *r)
{
	uint64_t now_ms = clock_ms();

	if (atomic_load(&r->interrupt.is_hurried)) {
		return STATUS_INTERRUPTED;
	}
	if (!r->hard_wait.is_limited && now_ms >= r->look_due_ms) {
		r->hard_wait.is_limited =
			must_be_limited(r, r->look_due_ms == 0);
		r->look_due_ms = next_look_ms(r, now_ms);
	}
	return hard_patience(&r->mount->hard, &r->hard_wait);
}

int patience_of_lock_call(struct locker_call *call)
{
	return patience_of(CONTAINER_OF(call, struct request, call));
}

bool patience_is_unlimited(struct request *r)
{
	return hard_is_on(r->mount) && patience_of(r) == 0 &&
	       !r->hard_wait.is_limited;
}

bool patience_repeats_barrier(struct request *r)
{
	return patience_is_unlimited(r) ||
	       (patience_of(r) == 0 &&
		(r->opcode == FUSE_IOCTL ||
		 soft_callers_has(fuse_req_ctx(r->req)->pid)));
}
