/* SPDX-License-Identifier: Apache-2.0 */
/* delay.c - decides when another caller waits for the injector (inotify.h,
 * MI5). All these waits are bounded, and none affects what is stored. */
#include "fs/mount/cache/invalidate.h"
#include "fs/mount/inotify/inotify_internal.h"
#include "fs/mount/kernel/caller.h"

enum {
	GETATTR_MS = 50,
	CALL_MS = 1000, /* in case the injector does not run */
};

/* --- Names ---------------------------------------------------------------- */

/* Two directories may share a slot. Nobody waits for the earlier one then. */
void delay_set_pending(struct inotify *inotify, uint64_t dir, uint64_t index)
{
	pthread_mutex_lock(&inotify->lock);
	if (inotify->raises_all || watch_scan_has(&inotify->watched, dir)) {
		inotify->pending[dir % PENDING_DIRS_MAX].dir = dir;
		inotify->pending[dir % PENDING_DIRS_MAX].index = index;
	}
	pthread_mutex_unlock(&inotify->lock);
}

void delay_set_raised(struct inotify *inotify, uint64_t index)
{
	pthread_mutex_lock(&inotify->lock);
	inotify->raised_index =
		index > inotify->raised_index ? index : inotify->raised_index;
	pthread_mutex_unlock(&inotify->lock);
}

/* Is the change at *index pending? If that is 0, the last change of dir
 * counts. */
static bool is_pending(struct inotify *inotify, uint64_t dir, uint64_t *index)
{
	bool is;

	pthread_mutex_lock(&inotify->lock);
	if (*index == 0 &&
	    inotify->pending[dir % PENDING_DIRS_MAX].dir == dir) {
		*index = inotify->pending[dir % PENDING_DIRS_MAX].index;
	}
	is = *index > inotify->raised_index;
	pthread_mutex_unlock(&inotify->lock);
	return is;
}

bool inotify_is_pending(struct inotify *inotify, uint64_t dir)
{
	uint64_t index = 0;

	return is_pending(inotify, dir, &index);
}

/* Once a request has waited in vain, no other waits until the event of that
 * change is raised. Otherwise, during a backlog, each path through the
 * directory would be delayed by the full GETATTR_MS. */
static bool is_worth_waiting(struct inotify *inotify, const struct request *r)
{
	bool is_worth;

	pthread_mutex_lock(&inotify->lock);
	if (inotify->late_index <= inotify->raised_index &&
	    clock_ms() >= r->arrived_ms + GETATTR_MS) {
		inotify->late_index = r->getattr.awaited_index;
	}
	is_worth = inotify->late_index <= inotify->raised_index;
	pthread_mutex_unlock(&inotify->lock);
	return is_worth;
}

/* The caller may hold the lock of the directory, for which the injector
 * waits. */
bool inotify_delays_getattr(struct inotify *inotify, struct request *r)
{
	enum { BLOCKED_POLLS = 3 };

	if (!S_ISDIR(r->attr.mode) ||
	    !is_pending(inotify, r->ino, &r->getattr.awaited_index) ||
	    !is_worth_waiting(inotify, r)) {
		return false;
	}
	r->getattr.blocked_polls = caller_is_blocked(injector_pid())
					   ? r->getattr.blocked_polls + 1
					   : 0;
	return r->getattr.blocked_polls < BLOCKED_POLLS;
}

/* --- Programs ------------------------------------------------------------- */

static void set_opened(struct inotify *inotify, uint64_t ino)
{
	pthread_mutex_lock(&inotify->lock);
	inotify->opened_ino = ino;
	pthread_mutex_unlock(&inotify->lock);
}

/* The injector and execve(2) each record their open before they check for the
 * other, so at least one of them notices a conflict. */
bool delay_set_open(struct inotify *inotify, uint64_t ino)
{
	set_opened(inotify, ino);
	if (ino != 0 && handles_is_executed(&inotify->mount->handles, ino)) {
		set_opened(inotify, 0);
		return false;
	}
	return true;
}

bool inotify_delays_exec(struct inotify *inotify, const struct request *r)
{
	bool delays;

	pthread_mutex_lock(&inotify->lock);
	delays = inotify->opened_ino == r->ino;
	pthread_mutex_unlock(&inotify->lock);
	return delays &&
	       clock_ms() < r->arrived_ms + r->mount->config.timeout_ms;
}

/* --- Sizes ---------------------------------------------------------------- */

/* The call may have undone a size that an invalidation has given the kernel in
 * the meantime. */
void delay_set_size(struct inotify *inotify, uint64_t ino, uint64_t size)
{
	struct mount *m = inotify->mount;
	uint64_t last_ino, last_size;

	pthread_mutex_lock(&inotify->lock);
	last_ino = ino == 0 ? inotify->sized_ino : 0;
	last_size = inotify->size;
	if (last_ino != 0) {
		invalidate_record_size(m, last_ino, last_size);
	}
	inotify->sized_ino = ino;
	inotify->size = size;
	pthread_mutex_unlock(&inotify->lock);
	if (last_ino != 0 && handles_is_open(&m->handles, last_ino)) {
		invalidate_queue_add(&m->invalidations, last_ino);
	}
}

bool inotify_delays_size(struct inotify *inotify, const struct request *r)
{
	bool delays;

	pthread_mutex_lock(&inotify->lock);
	delays = inotify->sized_ino == r->attr.ino &&
		 r->attr.size > inotify->size;
	pthread_mutex_unlock(&inotify->lock);
	return delays && clock_ms() < r->arrived_ms + CALL_MS;
}
