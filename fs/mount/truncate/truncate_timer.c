/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/truncate/truncate_timer.h"

#include <poll.h>

#include "base/thread.h"
#include "base/wait.h"
#include "fs/mount/handle/handle_invariants.h"
#include "fs/mount/truncate/truncate_order.h"

enum {
	/* The FUSE threads get this time to take the requests that have
	 * arrived. It is repeated while they are behind. */
	SETTLE_MS = 10,
	SETTLES_MAX = 100,
	/* If a wait ends this much too late, the process did not run. */
	LATE_MS = 20,
	SLOW_REQUEST_MS = LIMIT_TRUNCATE_MS / 2,
};

/* Wait until the requests that the kernel sent by since_ms have reached
 * truncate_order_enter(). Return false if the process did not run in the
 * meantime. */
static bool settle(struct mount *m, uint64_t since_ms)
{
	for (int i = 0; i < SETTLES_MAX; i++) {
		uint64_t began_ms = clock_ms();

		(void)poll(nullptr, 0, SETTLE_MS);
		if (clock_ms() > began_ms + SETTLE_MS + LATE_MS) {
			return false;
		}
		if (!mount_is_behind(m, since_ms + SETTLE_MS)) {
			break;
		}
	}
	return true;
}

/* Does the writer wait for the cluster? It may also wait in the kernel, for the
 * lock of the inode that another caller holds. The lock of the handles is
 * held. */
static bool is_waiting(struct mount *m, const struct handle *handle,
		       uint64_t now_ms)
{
	const struct request *r;
	bool waits = false;

	pthread_mutex_lock(&m->lock);
	LIST_FOREACH (r, &m->in_flight, wait.link) {
		bool is_slow = now_ms >= r->arrived_ms + SLOW_REQUEST_MS;

		if (r->order.awaited_number != 0) {
			continue; /* a reader, which waits for this timer */
		}
		if (r->ino == handle->inode->ino) {
			waits = waits || is_slow || r->order.carries;
		} else if (request_caller(r->req) == handle->opening.caller) {
			waits = waits || is_slow;
		}
	}
	pthread_mutex_unlock(&m->lock);
	return waits;
}

/* Give more time to the handles due by then whose writers had too little. */
static void postpone(struct mount *m, uint64_t due_ms, bool has_stalled)
{
	struct handles *h = &m->handles;
	unsigned delays_max = m->config.timeout_ms / LIMIT_TRUNCATE_MS;
	bool is_slow = clock_ms() < kv_deadline(m->kv, 0); /* kv/progress.h */
	struct handle *next;
	uint64_t now_ms;

	pthread_mutex_lock(&h->lock);
	now_ms = clock_ms();
	for (struct handle *handle = TAILQ_FIRST(&h->timers);
	     handle != nullptr && handle->timer.due_ms <= due_ms;
	     handle = next) {
		bool has_waited = handle->timer.has_waited;

		next = TAILQ_NEXT(handle, timer.link);
		handle->timer.has_waited = is_waiting(m, handle, now_ms);
		if ((has_stalled || has_waited || handle->timer.has_waited) &&
		    (is_slow || handle->timer.delays++ < delays_max)) {
			handles_timer_add(h, handle, now_ms);
		}
	}
	handles_unlock(h);
}

/* Wait until a handle is due, and return when the wait should have ended. 0:
 * the timer must stop. */
static uint64_t await_due(struct handles *h)
{
	uint64_t due_ms = 0;
	uint64_t began_ms = clock_ms();

	pthread_mutex_lock(&h->lock);
	while (!h->timer_stopping && due_ms == 0) {
		const struct handle *first = TAILQ_FIRST(&h->timers);
		uint64_t now_ms = clock_ms();

		if (first == nullptr) {
			h->timer_is_idle = true;
			pthread_cond_wait(&h->timer_wake, &h->lock);
			h->timer_is_idle = false;
		} else if (first->timer.due_ms > now_ms) {
			wait_at_most(&h->timer_wake, &h->lock,
				     first->timer.due_ms - now_ms);
		} else {
			due_ms = first->timer.due_ms > began_ms
					 ? first->timer.due_ms
					 : began_ms;
		}
	}
	handles_unlock(h);
	return due_ms;
}

static void *run(void *context)
{
	struct mount *m = context;
	uint64_t due_ms;

	while ((due_ms = await_due(&m->handles)) != 0) {
		uint64_t now_ms = clock_ms();
		bool has_run = now_ms <= due_ms + LATE_MS && settle(m, now_ms);

		postpone(m, now_ms, !has_run);
		truncate_order_expire(m, now_ms);
	}
	return nullptr;
}

void truncate_timer_start(struct mount *m)
{
	thread_start(&m->timer, "raftfs-timer", run, m);
}

void truncate_timer_stop(struct mount *m)
{
	pthread_mutex_lock(&m->handles.lock);
	m->handles.timer_stopping = true;
	pthread_cond_signal(&m->handles.timer_wake);
	handles_unlock(&m->handles);
	pthread_join(m->timer, nullptr);
}
