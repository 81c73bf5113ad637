/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/takeover/leave.h"

#include <linux/fuse.h>
#include <poll.h>

#include "fs/mount/fuse_threads.h"
#include "fs/mount/inotify/injector.h"
#include "fs/mount/inotify/inotify.h"
#include "fs/mount/ops/truncate_timer.h"
#include "fs/mount/takeover/repair_wait.h"

enum { WAIT_MS = 1000, POLL_MS = 5 };

/* Only these requests can defer a truncation. */
bool leave_takes(struct mount *m, struct pending *p)
{
	if (!m->is_leaving || p->record == NULL ||
	    (p->record->opcode != FUSE_SETATTR &&
	     p->record->opcode != FUSE_CREATE)) {
		return false;
	}
	*p = (struct pending){0};
	return true;
}

static bool is_truncating(struct mount *m)
{
	return handles_is_any_truncating(&m->handles);
}

static bool waits_for_kv(struct mount *m)
{
	bool waits;

	pthread_mutex_lock(&m->lock);
	waits = !LIST_EMPTY(&m->in_flight);
	pthread_mutex_unlock(&m->lock);
	return waits;
}

/* A request is not busy between two of its stages, so one look is not enough. */
static void await_idle(struct mount *m, bool (*is_busy)(struct mount *m))
{
	uint64_t until_ms = clock_ms() + WAIT_MS;

	for (int idle = 0; idle < 2 && clock_ms() < until_ms;) {
		(void)poll(NULL, 0, POLL_MS);
		idle = is_busy(m) ? 0 : idle + 1;
	}
}

/* The injector and the drops of pages wait in the kernel for requests, so they
 * end while all of those are still served. A write-back without a session would
 * fail and lose the stores, so the pages stay dirty then. */
static void finish_calls_into_kernel(struct mount *m)
{
	if (!repair_wait_is_on(m->repair_wait)) {
		inotify_stop(m->inotify);
		injector_stop();
	}
	if (kv_session_is_confirmed(m->kv, kv_session(m->kv))) {
		invalidate_queue_add_all(&m->invalidations);
		invalidate_queue_await(&m->invalidations, m->config.timeout_ms);
	}
	invalidate_queue_pause(&m->invalidations);
}

/* A truncation gets its usual time to meet its write. If it were sent at once,
 * `echo v >file` would leave the file empty for the whole stop. */
void leave_mount(struct mount *m)
{
	finish_calls_into_kernel(m);
	m->is_leaving = true;
	await_idle(m, is_truncating);
	truncate_timer_stop(m);
	fuse_threads_stop(m);
	await_idle(m, waits_for_kv);
	takeover_state_freeze(m->config.takeover_state);
}
