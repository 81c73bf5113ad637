/* SPDX-License-Identifier: Apache-2.0 */
/* locker_loss.c - which locks are lost, and for which changes (locker.h, LC9 and
 * LC13). The mutex is held, unless a function takes it. */
#include <inttypes.h>

#include "fs/mount/lock/locker_internal.h"

/* The first entry of a log is a configuration, so no session has this id. */
enum { ENDED_SESSION = 1 };

void holder_set_loss(struct locker *l, struct holder *h, bool is_lost,
		     uint64_t freed_ms)
{
	l->lost_count -= holder_has_loss(h);
	h->is_lost = is_lost;
	h->freed_ms = freed_ms;
	l->lost_count += holder_has_loss(h);
}

void holder_announce_loss(const struct locker *l, const struct holder *h)
{
	void (*tell)(void *context, uint32_t pid) =
		h->is_lost && h->released_ms == 0 ? l->config.lost
						  : l->config.overtaken;

	if (tell != NULL && l->is_hard && !l->is_stopped &&
	    holder_has_loss(h) && !holder_is_only_fenced(h)) {
		tell(l->config.context, h->pid);
	}
}

void holder_lose(struct lock_file *f, struct holder *h)
{
	holder_set_loss(f->locker, h, true, 0);
	holder_announce_loss(f->locker, h);
	holder_save(f, h);
}

/* The unlock names no handle, so no fence stops it, and the fence stays. */
void holder_free_locks(struct lock_file *f, struct holder *h)
{
	struct lock_command *c = command_add(f, COMMAND_UNLOCK, h, NULL);

	c->lock.handle = 0;
	c->lock.owner = h->owner;
	c->lock.flags = h->is_flock ? FS_LOCK_FLOCK : 0;
	c->lock.last = FS_LOCK_END;
	command_save(f, c);
}

void loss_log(const struct lock_file *f, const struct holder *h)
{
	log_limit_warn(&f->locker->loss_log_limit, clock_ms(),
		       "a program has lost its locks, and its changes fail "
		       "with EIO until it closes the locked files: pid=%" PRIu32
		       " inode=%" PRIu64,
		       h->pid, f->ino);
}

void holder_give_up(struct lock_file *f, struct holder *h)
{
	if (h->fence != 0 && !h->is_lost) {
		h->fence = ENDED_SESSION;
		holder_lose(f, h);
		holder_free_locks(f, h);
		loss_log(f, h);
	}
}

void loss_of_dormant_locks(struct locker *l)
{
	uint64_t session = kv_session_in_use(l->config.kv);
	struct holder *h;

	for (struct lock_file *f = l->files; f != NULL; f = f->hh.next) {
		LIST_FOREACH (h, &f->holders, link) {
			if (h->fence != 0 && h->fence != session) {
				holder_lose(f, h);
			}
		}
	}
}

void locker_lose(struct locker *l, uint64_t ino)
{
	struct lock_file *f;
	struct holder *h;

	pthread_mutex_lock(&l->mutex);
	f = lock_file_find(l, ino);
	if (f != NULL && !l->is_stopped) {
		LIST_FOREACH (h, &f->holders, link) {
			holder_give_up(f, h);
		}
		lock_file_advance(f);
	}
	locker_unlock_and_act(l);
}

/* --- Questions ------------------------------------------------------------ */

bool locker_has_losses(struct locker *l)
{
	bool has;

	pthread_mutex_lock(&l->mutex);
	has = l->lost_count > 0;
	pthread_mutex_unlock(&l->mutex);
	return has;
}

bool locker_handle_has_lost(struct locker *l, uint64_t ino, uint64_t handle,
			    uint64_t since_ms)
{
	const struct lock_file *f;
	const struct holder *h;

	pthread_mutex_lock(&l->mutex);
	f = lock_file_find(l, ino);
	h = f != NULL ? LIST_FIRST(&f->holders) : NULL;
	while (h != NULL && !(h->handle == handle &&
			      (h->is_lost || h->freed_ms > since_ms))) {
		h = LIST_NEXT(h, link);
	}
	pthread_mutex_unlock(&l->mutex);
	return h != NULL;
}

bool locker_has_lost(struct locker *l, uint64_t ino, uint64_t handle)
{
	return locker_handle_has_lost(l, ino, handle, 0);
}

static bool fences_change(const struct holder *h, uint64_t since_ms)
{
	if (!h->is_lost) {
		return h->freed_ms > since_ms;
	}
	return !holder_is_only_fenced(h) &&
	       (h->released_ms == 0 || h->released_ms > since_ms);
}

bool locker_process_has_lost(struct locker *l, uint32_t pid, uint64_t since_ms)
{
	const struct holder *h;
	bool has_lost = false;

	pthread_mutex_lock(&l->mutex);
	for (const struct lock_file *f = l->lost_count > 0 ? l->files : NULL;
	     f != NULL && !has_lost; f = f->hh.next) {
		LIST_FOREACH (h, &f->holders, link) {
			has_lost = has_lost || (h->pid == pid &&
						fences_change(h, since_ms));
		}
	}
	pthread_mutex_unlock(&l->mutex);
	return has_lost;
}
