/* SPDX-License-Identifier: Apache-2.0 */
/* locker_loss.c - which locks are lost, and for which changes (locker.h, LC9 and
 * LC13). The mutex is held, unless a function takes it. */
#include <inttypes.h>

#include "fs/mount/lock/locker_internal.h"
#include "fs/tree/records/backlink.h"

/* The first entry of a log is a configuration, so no session has this id. */
enum { ENDED_SESSION = 1 };

void holder_announce_loss(const struct locker *l, const struct holder *h)
{
	const struct locker_config *config = &l->config;
	bool is_fenced = holder_is_lost(h) && !h->is_released;

	if (l->is_stopped || !holder_has_loss(h) || holder_has_borrowed(h)) {
		return;
	}
	if (is_fenced && config->lost != nullptr) {
		config->lost(config->context, h->pid,
			     h->fences_process ? 0 : h->handle);
	} else if (!is_fenced && config->overtaken != nullptr) {
		config->overtaken(config->context, h->pid);
	}
}

static void lose(struct lock_file *f, struct holder *h, uint64_t fence)
{
	holder_step(h, HOLDER_ON_DEFEATED, fence);
	holder_announce_loss(f->locker, h);
	holder_save(f, h);
}

void holder_lose(struct lock_file *f, struct holder *h)
{
	lose(f, h, h->fence);
}

/* The unlock names no handle, so no fence stops it, and the fence stays. */
void holder_free_locks(struct lock_file *f, struct holder *h)
{
	struct lock_command *c = command_add(f, COMMAND_UNLOCK, h, nullptr);

	c->lock.handle = 0;
	c->lock.owner = h->owner;
	c->lock.flags = h->is_flock ? FS_LOCK_FLOCK : 0;
	c->lock.last = FS_LOCK_END;
	command_save(f, c);
}

void loss_log(const struct lock_file *f, const struct holder *h)
{
	CLEANUP(buffer_deinit) struct buffer path = {};
	bool has_path = fs_display_path(kv_newest(f->locker->config.kv), f->ino,
					&path) == 0;

	log_limit_warn(&f->locker->loss_log_limit, clock_ms(),
		       "a program has lost its locks, so its changes and those "
		       "of its children fail "
		       "with EIO until it closes the locked files: pid=%" PRIu32
		       " inode=%" PRIu64 " path=%s",
		       h->pid, f->ino, has_path ? buffer_text(&path) : "?");
}

void holder_give_up(struct lock_file *f, struct holder *h)
{
	if (h->fence != 0 && !holder_is_lost(h)) {
		lose(f, h, ENDED_SESSION);
		holder_free_locks(f, h);
		loss_log(f, h);
	}
}

/* A reclaim may have brought the locks of a claimed holder back. */
void locker_lose_dormant(struct locker *l)
{
	uint64_t session = kv_session_in_use(l->config.kv);
	struct holder *h;

	pthread_mutex_lock(&l->mutex);
	for (struct lock_file *f = l->files; f != nullptr; f = f->hh.next) {
		LIST_FOREACH (h, &f->holders, link) {
			if (!holder_is_dormant(h, session)) {
				continue;
			}
			if (h->state == HOLDER_CLAIMED) {
				holder_free_locks(f, h);
			}
			holder_lose(f, h);
			loss_log(f, h);
		}
	}
	locker_advance_all(l);
	locker_unlock_and_act(l);
}

void locker_lose(struct locker *l, uint64_t ino)
{
	struct lock_file *f;
	struct holder *h;

	pthread_mutex_lock(&l->mutex);
	f = lock_file_find(l, ino);
	if (f != nullptr && !l->is_stopped) {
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
	has = l->processes.loss_count > 0;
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
	h = f != nullptr ? holders_of_handle(f, handle) : nullptr;
	while (h != nullptr && !holder_is_lost(h) && h->freed_ms <= since_ms) {
		h = LIST_NEXT(h, handle_link);
	}
	pthread_mutex_unlock(&l->mutex);
	return h != nullptr;
}

bool locker_has_lost(struct locker *l, uint64_t ino, uint64_t handle)
{
	return locker_handle_has_lost(l, ino, handle, 0);
}

static bool fences_change(const struct holder *h, uint64_t since_ms)
{
	if (!holder_is_lost(h)) {
		return h->freed_ms > since_ms;
	}
	return !holder_has_borrowed(h) &&
	       (!h->is_released || h->closed_ms > since_ms);
}

bool locker_process_has_lost(struct locker *l, uint32_t pid, uint64_t since_ms)
{
	const struct lock_process *p;
	const struct holder *h;

	pthread_mutex_lock(&l->mutex);
	p = lock_process_find(&l->processes, pid);
	h = p != nullptr && p->loss_count > 0 ? LIST_FIRST(&p->holders)
					      : nullptr;
	while (h != nullptr && !fences_change(h, since_ms)) {
		h = LIST_NEXT(h, process_link);
	}
	pthread_mutex_unlock(&l->mutex);
	return h != nullptr;
}

static bool is_relied_on(const struct holder *h)
{
	return !holder_has_borrowed(h) && !h->is_released;
}

bool locker_process_is_dormant(struct locker *l, uint32_t pid)
{
	uint64_t session = kv_session_in_use(l->config.kv);
	const struct lock_process *p;
	const struct holder *h;

	pthread_mutex_lock(&l->mutex);
	p = lock_process_find(&l->processes, pid);
	h = p != nullptr ? LIST_FIRST(&p->holders) : nullptr;
	while (h != nullptr &&
	       !(is_relied_on(h) && holder_is_dormant(h, session))) {
		h = LIST_NEXT(h, process_link);
	}
	pthread_mutex_unlock(&l->mutex);
	return h != nullptr;
}

void locker_list_losses(struct locker *l, struct buffer *losses)
{
	const struct holder *h;

	pthread_mutex_lock(&l->mutex);
	for (const struct lock_process *p = l->processes.by_pid; p != nullptr;
	     p = p->hh.next) {
		h = p->loss_count > 0 ? LIST_FIRST(&p->holders) : nullptr;
		while (h != nullptr &&
		       !(is_relied_on(h) && holder_is_lost(h))) {
			h = LIST_NEXT(h, process_link);
		}
		if (h != nullptr) {
			buffer_append(losses,
				      &(struct locker_loss){h->ino, h->pid},
				      sizeof(struct locker_loss));
		}
	}
	pthread_mutex_unlock(&l->mutex);
}
