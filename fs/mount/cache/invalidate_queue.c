/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/cache/invalidate_queue.h"

#include <errno.h>

#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "base/wait.h"
#include "fs/mount/cache/invalidate_process.h"
#include "fs/mount/kernel/caller.h"

static_assert((int)INVALIDATE_THREADS == (int)INVALIDATE_PROCESSES,
	      "each has its own");

STAILQ_HEAD(waiter_queue, drop_waiter);

struct drop {
	/* Drops with the same number here run one at a time. All refreshes have 0, and ranges
	 * have the complement of their inode. */
	uint64_t ino;
	uint64_t refreshed_ino;
	pid_t refreshes;
	const struct drop_range
		*range;	  /* that of its only waiter, or nullptr */
	uint64_t version; /* the newest that a waiter found */
	uint64_t number;  /* rises from drop to drop */
	uint64_t due_ms;  /* of an expiry; else 0 */
	/* The first change by others that the pages lack; 0: none, 1: any. */
	uint64_t missed_index;
	struct waiter_queue waiters;
	STAILQ_ENTRY(drop) link;
};

enum { KILLS_MS = 500 }; /* how often the callers of waiters are examined */

static void resume_all(struct waiter_queue *waiters, int error)
{
	struct drop_waiter *w;

	while ((w = STAILQ_FIRST(waiters)) != nullptr) {
		STAILQ_REMOVE_HEAD(waiters, link);
		w->done(w, error);
	}
}

static void drop_run(struct invalidate_queue *q, struct drop *d)
{
	struct waiter_queue waiters = STAILQ_HEAD_INITIALIZER(waiters);

	if (!mount_has_left(q->common) && d->refreshes != 0) {
		invalidate_refresh_size(q->invalidator, d->refreshed_ino,
					d->refreshes);
	} else if (!mount_has_left(q->common) && d->range != nullptr) {
		invalidate_range(q->invalidator, ~d->ino, *d->range);
	} else if (!mount_has_left(q->common)) {
		invalidate_inode(q->invalidator, d->ino, d->version);
	}
	pthread_mutex_lock(&q->lock);
	STAILQ_CONCAT(&waiters, &d->waiters);
	pthread_mutex_unlock(&q->lock);
	resume_all(&waiters, 0);
}

static void list_callers(const struct drop_queue *drops, struct buffer *callers)
{
	const struct drop_waiter *w;
	const struct drop *d;

	STAILQ_FOREACH (d, drops, link) {
		STAILQ_FOREACH (w, &d->waiters, link) {
			buffer_append(callers, &w->caller, sizeof w->caller);
		}
	}
}

/* Append the callers of waiters that are killed. The lock is released meanwhile. */
static void find_killed(struct invalidate_queue *q, struct buffer *killed)
{
	CLEANUP(buffer_deinit) struct buffer callers = {};
	pid_t caller;

	list_callers(&q->running, &callers);
	list_callers(&q->drops, &callers);
	pthread_mutex_unlock(&q->lock);
	for (size_t pos = 0; pos < callers.size; pos += sizeof caller) {
		memcpy(&caller, callers.data + pos, sizeof caller);
		if (caller_is_killed(caller)) {
			buffer_append(killed, &caller, sizeof caller);
		}
	}
	pthread_mutex_lock(&q->lock);
}

static bool has_caller(const struct buffer *callers, pid_t caller)
{
	for (size_t pos = 0; pos < callers->size; pos += sizeof caller) {
		if (memcmp(callers->data + pos, &caller, sizeof caller) == 0) {
			return true;
		}
	}
	return false;
}

/* Return whether any waiter is left. The lock is held. */
static bool take_killed(struct drop_queue *drops, const struct buffer *callers,
			struct waiter_queue *killed)
{
	struct drop_waiter *w, *next;
	bool has_waiters = false;
	struct drop *d;

	STAILQ_FOREACH (d, drops, link) {
		for (w = STAILQ_FIRST(&d->waiters); w != nullptr; w = next) {
			next = STAILQ_NEXT(w, link);
			if (has_caller(callers, w->caller) ||
			    (w->gives_up != nullptr && w->gives_up(w))) {
				STAILQ_REMOVE(&d->waiters, w, drop_waiter,
					      link);
				STAILQ_INSERT_TAIL(killed, w, link);
			}
		}
		has_waiters = has_waiters || !STAILQ_EMPTY(&d->waiters);
	}
	return has_waiters;
}

/* On a hard mount, a drop waits for write-backs that wait for a quorum. A killed
 * program must still be able to exit, and a reader to go on. */
static void kills_run(struct work *work)
{
	struct invalidate_queue *q =
		CONTAINER_OF(work, struct invalidate_queue, kills_work);
	struct waiter_queue killed = STAILQ_HEAD_INITIALIZER(killed);
	bool goes_on;

	pthread_mutex_lock(&q->lock);
	goes_on = !q->stopping;
	if (goes_on && clock_ms() >= q->kills_ms) {
		struct buffer callers = {};

		find_killed(q, &callers);
		goes_on = take_killed(&q->running, &callers, &killed);
		goes_on = take_killed(&q->drops, &callers, &killed) || goes_on;
		buffer_deinit(&callers);
		q->kills_ms = clock_ms() + KILLS_MS;
	}
	q->kills_ms = goes_on ? q->kills_ms : 0;
	pthread_mutex_unlock(&q->lock);
	resume_all(&killed, EINTR);
	if (goes_on) {
		workers_submit_later(&q->common->workers, work);
	} else {
		mount_done(q->common);
	}
}

static struct drop *drop_find(struct drop_queue *queue, uint64_t ino)
{
	struct drop *d = STAILQ_FIRST(queue);

	while (d != nullptr && d->ino != ino) {
		d = STAILQ_NEXT(d, link);
	}
	return d;
}

/* Return the first drop that may begin, or nullptr. A running refresh may wait for a drop, so
 * a pause takes effect only after it. The lock is held. */
static struct drop *drop_next(struct invalidate_queue *q)
{
	bool is_paused = q->is_paused && drop_find(&q->running, 0) == nullptr;
	struct drop *d = is_paused ? nullptr : STAILQ_FIRST(&q->drops);

	while (d != nullptr && drop_find(&q->running, d->ino) != nullptr) {
		d = STAILQ_NEXT(d, link);
	}
	return d;
}

/* Queue the expiries that are due. Return the ms until the next one, or 0 if
 * there is none. The lock is held. */
static uint64_t expire(struct invalidate_queue *q)
{
	uint64_t now_ms = clock_ms();
	uint64_t wait_ms = 0;
	struct drop *d = STAILQ_FIRST(&q->expiries);

	while (d != nullptr) {
		struct drop *next = STAILQ_NEXT(d, link);

		if (d->due_ms <= now_ms) {
			STAILQ_REMOVE(&q->expiries, d, drop, link);
			STAILQ_INSERT_TAIL(&q->drops, d, link);
		} else if (wait_ms == 0 || d->due_ms - now_ms < wait_ms) {
			wait_ms = d->due_ms - now_ms;
		}
		d = next;
	}
	return wait_ms;
}

static void *run_thread(void *context)
{
	struct invalidate_queue *q = context;

	pthread_mutex_lock(&q->lock);
	for (;;) {
		uint64_t wait_ms = expire(q);
		struct drop *d = drop_next(q);

		if (d != nullptr) {
			STAILQ_REMOVE(&q->drops, d, drop, link);
			STAILQ_INSERT_TAIL(&q->running, d, link);
			pthread_mutex_unlock(&q->lock);
			drop_run(q, d);
			pthread_mutex_lock(&q->lock);
			STAILQ_REMOVE(&q->running, d, drop, link);
			mem_free(d);
			pthread_cond_broadcast(&q->ended);
		} else if (q->stopping) {
			break;
		} else if (wait_ms != 0) {
			wait_at_most(&q->wake, &q->lock, wait_ms);
		} else {
			pthread_cond_wait(&q->wake, &q->lock);
		}
	}
	pthread_mutex_unlock(&q->lock);
	return nullptr;
}

void invalidate_queue_start(struct invalidate_queue *q,
			    const struct invalidator *invalidator)
{
	size_t i;

	q->invalidator = invalidator;
	q->common = invalidator->common;
	q->is_paused = false;
	q->stopping = false;
	pthread_mutex_init(&q->lock, nullptr);
	wait_init(&q->wake);
	wait_init(&q->ended);
	STAILQ_INIT(&q->drops);
	STAILQ_INIT(&q->expiries);
	STAILQ_INIT(&q->running);
	for (i = 0; i < INVALIDATE_THREADS; i++) {
		thread_start(&q->threads[i], "raftfs-notify", run_thread, q);
	}
}

/* The lock is held. */
static struct drop *drop_add(struct invalidate_queue *q,
			     struct drop_queue *queue, uint64_t ino)
{
	struct drop *d = mem_zalloc(sizeof *d);

	d->ino = ino;
	d->number = ++q->last_number;
	STAILQ_INIT(&d->waiters);
	STAILQ_INSERT_TAIL(queue, d, link);
	pthread_cond_signal(&q->wake);
	return d;
}

/* Return the drop of ino in the queue, which has not begun, or add a new one.
 * The lock is held. */
static struct drop *drop_in(struct invalidate_queue *q,
			    struct drop_queue *queue, uint64_t ino)
{
	struct drop *d = drop_find(queue, ino);

	return d != nullptr ? d : drop_add(q, queue, ino);
}

void invalidate_queue_add_waiter(struct invalidate_queue *q, uint64_t ino,
				 uint64_t version, struct drop_waiter *w)
{
	struct drop *d;

	pthread_mutex_lock(&q->lock);
	if (q->stopping) {
		pthread_mutex_unlock(&q->lock);
		w->done(w, 0);
		return;
	}
	d = w->refreshes != 0 || w->has_range
		    ? drop_add(q, &q->drops, w->has_range ? ~ino : 0)
		    : drop_in(q, &q->drops, ino);
	d->range = w->has_range ? &w->range : nullptr;
	d->refreshed_ino = ino;
	d->refreshes = w->refreshes;
	if (version > d->version) {
		d->version = version;
	}
	STAILQ_INSERT_TAIL(&d->waiters, w, link);
	if (q->kills_ms == 0 && (w->caller != 0 || w->gives_up != nullptr)) {
		q->kills_ms = clock_ms() + KILLS_MS;
		q->kills_work.run = kills_run;
		mount_busy(q->common);
		workers_submit_later(&q->common->workers, &q->kills_work);
	}
	pthread_mutex_unlock(&q->lock);
}

void invalidate_queue_add(struct invalidate_queue *q, uint64_t ino)
{
	pthread_mutex_lock(&q->lock);
	if (!q->stopping) {
		(void)drop_in(q, &q->drops, ino);
	}
	pthread_mutex_unlock(&q->lock);
}

void invalidate_queue_add_delayed(struct invalidate_queue *q, uint64_t ino,
				  uint32_t delay_ms)
{
	pthread_mutex_lock(&q->lock);
	if (!q->stopping) {
		drop_in(q, &q->expiries, ino)->due_ms = clock_ms() + delay_ms;
		pthread_cond_signal(&q->wake); /* it may be due earlier now */
	}
	pthread_mutex_unlock(&q->lock);
}

/* The queue is not searched, because that would take quadratic time. */
static void add_files(struct invalidate_queue *q, bool only_writable)
{
	size_t count;
	uint64_t *inos =
		handles_files(q->invalidator->handles, only_writable, &count);

	pthread_mutex_lock(&q->lock);
	for (size_t i = 0; i < count && !q->stopping; i++) {
		uint64_t fills;
		bool has_pages = handles_dropping(q->invalidator->handles,
						  inos[i], &fills);

		drop_add(q, &q->drops, inos[i])->missed_index =
			has_pages ? 1 : 0;
	}
	pthread_mutex_unlock(&q->lock);
	mem_free(inos);
}

void invalidate_queue_add_all(struct invalidate_queue *q)
{
	add_files(q, false);
}

void invalidate_queue_add_writable(struct invalidate_queue *q)
{
	add_files(q, true);
}

static bool has_up_to(const struct drop_queue *queue, uint64_t number)
{
	const struct drop *d = STAILQ_FIRST(queue);

	while (d != nullptr && d->number > number) {
		d = STAILQ_NEXT(d, link);
	}
	return d != nullptr;
}

void invalidate_queue_await(struct invalidate_queue *q, uint32_t timeout_ms)
{
	uint64_t until_ms = clock_ms() + timeout_ms;
	uint64_t last;

	pthread_mutex_lock(&q->lock);
	last = q->last_number;
	while ((has_up_to(&q->drops, last) || has_up_to(&q->running, last)) &&
	       clock_ms() < until_ms) {
		wait_at_most(&q->ended, &q->lock, timeout_ms / 10 + 1);
	}
	pthread_mutex_unlock(&q->lock);
}

bool invalidate_queue_is_behind(struct invalidate_queue *q, uint64_t index,
				bool (*matters)(void *context, uint64_t ino),
				void *context)
{
	const struct drop_queue *queues[] = {&q->running, &q->drops};
	const struct drop *d = nullptr;

	pthread_mutex_lock(&q->lock);
	for (size_t i = 0; i < COUNT_OF(queues) && d == nullptr; i++) {
		STAILQ_FOREACH (d, queues[i], link) {
			if (d->missed_index != 0 && d->missed_index <= index &&
			    matters(context, d->ino)) {
				break;
			}
		}
	}
	pthread_mutex_unlock(&q->lock);
	return d != nullptr;
}

static void add_missed(struct invalidate_queue *q, uint64_t ino, uint64_t index)
{
	pthread_mutex_lock(&q->lock);
	if (!q->stopping) {
		struct drop *d = drop_in(q, &q->drops, ino);

		d->missed_index =
			d->missed_index != 0 ? d->missed_index : index;
	}
	pthread_mutex_unlock(&q->lock);
}

/* What a program sees of a database's memory depends on its locks (database_files.h, DB5). */
static bool outdates_pages(struct handles *h, const struct fs_notification *n)
{
	return n->kind == FS_NOTIFICATION_LOCKS
		       ? handles_has_memory(h, n->ino)
		       : n->kind == FS_NOTIFICATION_CONTENT &&
				 handles_changed(h, n->ino);
}

/* handles_changed() leaves the drop to the writes in progress. For a change by others that
 * is too late, because a lock may be granted first. */
static void on_change(struct invalidate_queue *q, uint64_t index,
		      const struct fs_notification *n)
{
	struct handles *h = q->invalidator->handles;
	bool must_drop = outdates_pages(h, n);
	uint64_t fills;

	if (n->kind == FS_NOTIFICATION_CONTENT &&
	    !mount_has_made(q->common, n) &&
	    handles_dropping(h, n->ino, &fills)) {
		add_missed(q, n->ino, index);
	} else if (must_drop) {
		invalidate_queue_add(q, n->ino);
	}
}

void invalidate_queue_on_notification(void *context, uint64_t index,
				      struct bytes notification)
{
	struct invalidate_queue *q = context;
	struct fs_notification change;

	if (notification.size == 0) {
		log_info("the state was replaced: dropping the pages of all "
			 "open files index=%llu",
			 (unsigned long long)index);
		invalidate_queue_add_all(q);
	} else if (fs_notification_decode(notification, &change) == 0) {
		on_change(q, index, &change);
	}
	q->notified_index = index;
}

void invalidate_queue_pause(struct invalidate_queue *q, uint32_t timeout_ms)
{
	uint64_t until_ms = clock_ms() + timeout_ms;

	pthread_mutex_lock(&q->lock);
	q->is_paused = true;
	while (!STAILQ_EMPTY(&q->running) && clock_ms() < until_ms) {
		wait_at_most(&q->ended, &q->lock, timeout_ms / 10 + 1);
	}
	pthread_mutex_unlock(&q->lock);
}

void invalidate_queue_stop(struct invalidate_queue *q)
{
	struct drop *d;
	size_t i;

	pthread_mutex_lock(&q->lock);
	q->is_paused = false;
	q->stopping = true;
	pthread_cond_broadcast(&q->wake);
	pthread_mutex_unlock(&q->lock);
	for (i = 0; i < INVALIDATE_THREADS; i++) {
		pthread_join(q->threads[i], nullptr);
	}
	CHECK(STAILQ_EMPTY(&q->drops));
	while ((d = STAILQ_FIRST(&q->expiries)) != nullptr) {
		STAILQ_REMOVE_HEAD(&q->expiries, link);
		mem_free(d); /* nobody waits for it */
	}
}

void invalidate_queue_deinit(struct invalidate_queue *q)
{
	pthread_cond_destroy(&q->wake);
	pthread_cond_destroy(&q->ended);
	pthread_mutex_destroy(&q->lock);
}
