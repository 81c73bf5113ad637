/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/maps/grant_delay.h"

#include "fs/mount/handle/handle_invariants.h"
#include "fs/status/local/holdings.h"

/* A service may open its files as root, and then become another user. */
static bool is_of_stranger(const struct request *r, const struct handle *handle)
{
	return handle->id == 0 ||
	       (handle->uid != 0 && handle->uid != HOLDING_UID_UNKNOWN &&
		handle->uid != r->call.lock.uid &&
		handle->uid != r->handle->uid);
}

static bool matters(void *context, uint64_t ino)
{
	const struct request *r = context;
	struct handles *h = &r->mount->handles;
	const struct open_inode *inode;
	const struct handle *handle;

	if (clock_ms() < r->call.granted_ms + GRANT_DELAY_STRANGER_MS) {
		return true;
	}
	pthread_mutex_lock(&h->lock);
	inode = handles_find(h, ino);
	handle = inode != nullptr ? LIST_FIRST(&inode->handles) : nullptr;
	while (handle != nullptr && is_of_stranger(r, handle)) {
		handle = LIST_NEXT(handle, inode_link);
	}
	handles_unlock(h);
	return handle != nullptr;
}

static void recheck_run(struct work *work)
{
	struct mount *m = CONTAINER_OF(work, struct mount, grant_work);

	m->is_grant_work_due = false;
	locker_recheck(m->locker);
	mount_done(&m->common);
}

/* Most drops end long before the next tick of the locker. */
static void recheck_soon(struct mount *m, bool is_first)
{
	if (m->is_taking_over || atomic_exchange(&m->is_grant_work_due, true)) {
		return;
	}
	mount_busy(&m->common);
	m->grant_work.run = recheck_run;
	if (is_first) {
		workers_submit(&m->common.workers, &m->grant_work);
	} else {
		workers_submit_soon(&m->common.workers, &m->grant_work);
	}
}

/* The locker finds grants in the state, which may be ahead of the notifications. */
static bool are_drops_queued(struct mount *m, uint64_t index)
{
	return !m->is_taking_over &&
	       (m->invalidations.notified_index >= index ||
		kv_applied(m->kv) >= index);
}

bool grant_delay_is_needed(struct locker_call *call)
{
	struct request *r = CONTAINER_OF(call, struct request, call);
	struct mount *m = r->mount;
	bool is_first = call->granted_ms == 0;

	if (m->handles.filled_count == 0) {
		return false; /* the kernel has no pages */
	}
	if (is_first) {
		call->granted_ms = clock_ms();
		call->granted_index = kv_newest_index(m->kv);
	}
	if (are_drops_queued(m, call->granted_index) &&
	    !invalidate_queue_is_behind(&m->invalidations, call->granted_index,
					matters, r)) {
		return false;
	}
	if (clock_ms() < call->granted_ms + WORKERS_LATER_MS) {
		recheck_soon(m, is_first);
	}
	return true;
}
