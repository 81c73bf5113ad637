/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/hard/hard.h"

#include "base/log.h"
#include "base/mem.h"
#include "fs/mount/kernel/caller.h"
#include "fs/mount/request/mount_internal.h"

enum { INIT_POLL_MS = 100 };

/* --- Hard or soft --------------------------------------------------------- */

/* The locker is hard whenever a request can find the mount so. */
static void switch_to(struct mount *m, bool is_on)
{
	if (!is_on) {
		atomic_store(&m->hard.is_on, false);
	}
	locker_set_hard(m->locker, is_on);
	atomic_store(&m->hard.is_on, is_on);
	if (m->config.takeover_state != NULL && !mount_has_left(m)) {
		takeover_state_head(m->config.takeover_state)->is_hard = is_on;
	}
}

/* No event reports a new level, so it is polled. switch_lock is held. */
static void follow_level(struct mount *m)
{
	struct hard *h = &m->hard;
	bool has_level = kv_level(m->kv) >= FS_LEVEL_HARD_MOUNTS;

	switch_to(m, h->is_wanted && has_level);
	if (h->is_wanted && !has_level && !h->awaits_level && !m->stopping) {
		h->awaits_level = true;
		mount_busy(m);
		workers_submit_later(&m->workers, &h->level_work);
	}
}

static void level_run(struct work *work)
{
	struct mount *m = CONTAINER_OF(work, struct mount, hard.level_work);

	pthread_mutex_lock(&m->hard.switch_lock);
	m->hard.awaits_level = false;
	follow_level(m);
	pthread_mutex_unlock(&m->hard.switch_lock);
	mount_done(m);
}

void mount_set_hard(struct mount *m, bool is_hard)
{
	pthread_mutex_lock(&m->hard.switch_lock);
	m->hard.is_wanted = is_hard;
	follow_level(m);
	pthread_mutex_unlock(&m->hard.switch_lock);
}

void hard_init(struct hard *h)
{
	pthread_mutex_init(&h->switch_lock, NULL);
	pthread_mutex_init(&h->lock, NULL);
	h->level_work.run = level_run;
}

void hard_deinit(struct hard *h)
{
	CHECK(LIST_EMPTY(&h->waits));
	pthread_mutex_destroy(&h->lock);
	pthread_mutex_destroy(&h->switch_lock);
}

/* --- Waits ---------------------------------------------------------------- */

/* The kernel holds the lock of a file or a directory during a call, and process 1
 * may be waiting for it. It may also be the one that has to bring the quorum
 * back. The lock is held. */
static void watch_init(struct mount *m, uint64_t now_ms)
{
	struct hard *h = &m->hard;

	if (now_ms < h->init_seen_ms + INIT_POLL_MS) {
		return;
	}
	if (now_ms > h->init_seen_ms + HARD_WAIT_MS) {
		h->init_stuck_ms = 0;
	}
	h->init_seen_ms = now_ms;
	if (caller_init_is_stuck(&h->init_stuck_ms, m->config.timeout_ms)) {
		log_warn("process 1 may be stuck behind a call that waits for "
			 "a quorum, so the waiting calls fail");
		h->limited_ms = now_ms;
		h->init_stuck_ms = 0;
	}
}

/* HM3. Return whether the call is among those that have to fail. */
static bool record(struct mount *m, struct hard_wait *w, uint64_t now_ms)
{
	struct hard *h = &m->hard;
	bool is_limited;

	pthread_mutex_lock(&h->lock);
	if (w->asked_ms == 0) {
		LIST_INSERT_HEAD(&h->waits, w, link);
	}
	w->asked_ms = now_ms;
	watch_init(m, now_ms);
	is_limited = w->since_ms <= h->limited_ms;
	pthread_mutex_unlock(&h->lock);
	return is_limited;
}

int hard_patience(struct mount *m, struct hard_wait *w)
{
	uint64_t now_ms = clock_ms();

	if (m->stopping || kv_has_diverged(m->kv)) {
		return STATUS_TIMED_OUT;
	}
	if (!w->is_limited && hard_is_on(m) &&
	    (now_ms < w->since_ms + HARD_WAIT_MS || !record(m, w, now_ms))) {
		return 0;
	}
	return now_ms < kv_deadline(m->kv, w->since_ms + m->config.timeout_ms)
		       ? 0
		       : STATUS_TIMED_OUT;
}

void hard_wait_end(struct mount *m, struct hard_wait *w)
{
	if (w->asked_ms != 0) {
		pthread_mutex_lock(&m->hard.lock);
		LIST_REMOVE(w, link);
		pthread_mutex_unlock(&m->hard.lock);
	}
}

/* A call that no longer asks waits for something else, such as a lock. */
struct mount_waits mount_get_waits(struct mount *m)
{
	struct mount_waits waits = {.is_hard = hard_is_on(m)};
	const struct hard_wait *w;
	uint64_t now_ms;

	pthread_mutex_lock(&m->hard.lock);
	now_ms = clock_ms();
	LIST_FOREACH (w, &m->hard.waits, link) {
		if (now_ms < w->asked_ms + HARD_WAIT_MS &&
		    (waits.count++ == 0 || w->since_ms < waits.since_ms)) {
			waits.since_ms = w->since_ms;
		}
	}
	pthread_mutex_unlock(&m->hard.lock);
	return waits;
}
