/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/node/event_loop.h"

#include "base/clock.h"
#include "base/thread.h"
#include "raft/node/node_internal.h"

/* In older versions, uv_backend_timeout() ignores descriptors that are yet to
 * be watched. */
static_assert(UV_VERSION_HEX >= 0x012c00, "libuv 1.44 or later is needed");

/* --- Loop iterations ------------------------------------------------------ */

/* Return false if the next iteration is due already. An alarm that is too early
 * stays, because one needless iteration costs less than moving it in every
 * iteration. */
static bool set_alarm(struct node *n)
{
	struct event_loop *l = &n->loop;
	raft_ms now = clock_ms();
	raft_ms due = n->ending.stopped ? now + SWEEP_MS : l->due;
	int timeout_ms;

	uv_update_time(&l->uv);
	timeout_ms = uv_backend_timeout(&l->uv);
	if (timeout_ms >= 0 && now + (raft_ms)timeout_ms < due) {
		due = now + (raft_ms)timeout_ms;
	}
	if (due > now && (l->alarm == 0 || due < l->alarm)) {
		l->alarm = due;
		poller_alarm(l->poller, due - now);
	}
	return due > now;
}

/* Messages come before timeouts, because they may have arrived in time although
 * this thread is late. */
static void run_iteration(struct node *n, unsigned reasons)
{
	if (reasons & POLLER_ALARM) {
		n->loop.alarm = 0;
	}
	(void)uv_run(&n->loop.uv, UV_RUN_NOWAIT);
	node_look_at_inbox(n);
	iteration_check_deadline(n);
	iteration_finish(n);
	if (reasons & POLLER_INPUT) {
		poller_watch(n->loop.poller);
	}
}

/* --- Saving and delivering ------------------------------------------------ */

static bool must_save(struct node *n)
{
	return !n->loop.is_saving && !n->ending.stopped &&
	       n->saver != nullptr && saver_has_work(n->saver);
}

static bool must_deliver(struct node *n)
{
	return !n->loop.is_delivering && !n->ending.stopped &&
	       deliver_is_due(n);
}

/* EL3. The other thread is woken last, or it would only wait for the mutex. */
static void leave(struct node *n)
{
	bool has_work = !set_alarm(n) || must_save(n) || must_deliver(n);

	pthread_mutex_unlock(&n->loop.mutex);
	if (has_work) {
		poller_wake(n->loop.poller);
	}
}

static void enter(struct node *n)
{
	pthread_mutex_lock(&n->loop.mutex);
}

static void save(struct node *n)
{
	n->loop.is_saving = true;
	leave(n);
	saver_work(n->saver);
	enter(n);
	n->loop.is_saving = false;
}

static void deliver(struct node *n)
{
	struct delivery_chunk chunk;

	deliver_take(n, &chunk);
	n->loop.is_delivering = true;
	leave(n);
	deliver_give(n, &chunk);
	enter(n);
	n->loop.is_delivering = false;
	n->loop.dirty = true;
}

/* --- Threads -------------------------------------------------------------- */

static void *run(void *context)
{
	struct node *n = context;
	unsigned reasons = 0;

	enter(n);
	for (run_iteration(n, 0); uv_loop_alive(&n->loop.uv);
	     run_iteration(n, reasons)) {
		reasons = 0;
		if (must_save(n)) {
			save(n);
		} else if (must_deliver(n)) {
			deliver(n);
		} else {
			leave(n);
			reasons = poller_wait(n->loop.poller);
			enter(n);
		}
	}
	pthread_mutex_unlock(&n->loop.mutex);
	poller_wake(n->loop.poller); /* the next thread exits, too */
	return nullptr;
}

/* The holder of the mutex may be reading old entries from the disk, so the
 * caller does not wait for it. If a deadline has passed, the sockets must be
 * read first, so leave() wakes another thread. */
void node_drive(struct node *n)
{
	if (pthread_mutex_trylock(&n->loop.mutex) != 0) {
		node_wake(n);
		return;
	}
	atomic_store(&n->inbox.proposals, true);
	if (!n->route.is_gathering && clock_ms() < n->loop.due) {
		n->loop.dirty = true;
		uv_update_time(&n->loop.uv);
		iteration_finish(n);
	}
	leave(n);
}

void event_loop_open(struct node *n)
{
	CHECK(pthread_mutex_init(&n->loop.mutex, nullptr) == 0);
	CHECK(uv_loop_init(&n->loop.uv) == 0);
	n->loop.poller = poller_open(&n->loop.uv);
}

/* The threads block all signals, so a write to a connection that has just
 * closed does not kill the process with SIGPIPE. */
void event_loop_start(struct node *n)
{
	n->loop.dirty = true;
	for (size_t i = 0; i < EVENT_LOOP_THREADS; i++) {
		thread_start(&n->loop.threads[i], "raftfs-node", run, n);
	}
}

void event_loop_join(struct node *n)
{
	for (size_t i = 0; i < EVENT_LOOP_THREADS; i++) {
		CHECK(pthread_join(n->loop.threads[i], nullptr) == 0);
	}
}

void event_loop_close(struct node *n)
{
	if (n->loop.poller != nullptr) {
		poller_close(n->loop.poller);
		CHECK(uv_loop_close(&n->loop.uv) == 0);
		CHECK(pthread_mutex_destroy(&n->loop.mutex) == 0);
	}
}
