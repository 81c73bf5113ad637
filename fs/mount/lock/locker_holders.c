/* SPDX-License-Identifier: Apache-2.0 */
/* locker_holders.c - the holders of one file (lock_holder.h). The mutex is held. */
#include "fs/mount/lock/locker_internal.h"

static bool is_owner(const struct holder *h, const struct fs_lock *lock)
{
	return h->owner == lock->owner &&
	       h->is_flock == ((lock->flags & FS_LOCK_FLOCK) != 0);
}

struct holder *holders_add(struct lock_file *f, const struct holder *initial)
{
	struct holder *h = holder_new(&f->locker->processes, initial);

	LIST_INSERT_HEAD(&f->holders, h, link);
	return h;
}

struct holder *holders_get(struct lock_file *f, const struct fs_lock *lock)
{
	struct holder *h;

	LIST_FOREACH (h, &f->holders, link) {
		if (h->handle == lock->handle && is_owner(h, lock)) {
			return h;
		}
	}
	return holders_add(f,
			   &(struct holder){.ino = f->ino,
					    .handle = lock->handle,
					    .owner = lock->owner,
					    .is_flock = (lock->flags &
							 FS_LOCK_FLOCK) != 0});
}

struct holder *holders_to_unlock(struct lock_file *f,
				 const struct fs_lock *lock)
{
	struct holder *h;

	LIST_FOREACH (h, &f->holders, link) {
		if (is_owner(h, lock) &&
		    (holder_may_hold(h) || h->commands > 0 ||
		     (h->fences_process && h->fence != 0))) {
			return h;
		}
	}
	return NULL;
}

struct holder *holders_close(struct lock_file *f, uint64_t handle)
{
	uint64_t now_ms = clock_ms();
	struct holder *found = NULL;
	struct holder *h;

	LIST_FOREACH (h, &f->holders, link) {
		if (h->handle == handle) {
			h->closed_ms = h->is_released ? h->closed_ms : now_ms;
			found = h;
		}
	}
	return found;
}

bool holders_release(struct lock_file *f, uint64_t handle)
{
	struct holder *found = NULL;
	struct holder *h;

	LIST_FOREACH (h, &f->holders, link) {
		if (h->handle == handle) {
			h->closed_ms =
				h->closed_ms != 0 ? h->closed_ms : clock_ms();
			h->is_released = true;
			found = h;
		}
	}
	if (found != NULL) {
		command_add(f, COMMAND_RELEASE, found, NULL);
	}
	return found != NULL;
}

bool holders_is_closing(const struct lock_file *f, uint64_t handle,
			uint64_t now_ms)
{
	const struct holder *h;

	LIST_FOREACH (h, &f->holders, link) {
		if (h->handle == handle &&
		    (h->is_released || (h->closed_ms != 0 &&
					now_ms < h->closed_ms + RELEASE_MS))) {
			return true;
		}
	}
	return false;
}

const struct holder *holders_fenced(const struct lock_file *f, uint64_t handle)
{
	const struct holder *h;

	LIST_FOREACH (h, &f->holders, link) {
		if (h->handle == handle && h->fence != 0) {
			break;
		}
	}
	return h;
}

/* The connections of an SQLite process share its locks, but each asks for more
 * through a descriptor of its own. */
static uint64_t fence_of_owner(const struct lock_file *f,
			       const struct fs_lock *lock)
{
	const struct holder *h;

	LIST_FOREACH (h, &f->holders, link) {
		if (h->fences_process && h->fence != 0 && is_owner(h, lock) &&
		    h->pid == lock->pid && !h->is_released) {
			return h->fence;
		}
	}
	return 0;
}

uint64_t holders_fence(const struct lock_file *f, const struct lock_command *c)
{
	const struct holder *h = holders_fenced(f, c->lock.handle);

	if (c->kind == COMMAND_UNLOCK) {
		return h != NULL && !h->fences_process ? h->fence : 0;
	}
	return h != NULL ? h->fence : fence_of_owner(f, &c->lock);
}

/* locker.h, LC7. The unlock of a close names no handle. */
static bool ends_loss(const struct holder *h, const struct lock_command *c)
{
	return h->fences_process && c->kind == COMMAND_UNLOCK &&
	       c->lock.handle != 0 && c->lock.first == 0 &&
	       c->lock.last == FS_LOCK_END;
}

static void learn_result(struct lock_file *f, struct holder *h,
			 const struct lock_command *c,
			 const struct fs_result *result)
{
	if (result->holds) {
		holder_step(h, HOLDER_ON_LISTED, 0);
	} else if (h->fence == result->session || ends_loss(h, c)) {
		holder_step(h, HOLDER_ON_FREED, 0);
		holder_save(f, h); /* before c's record goes */
	} else {
		holder_step(h, HOLDER_ON_UNLISTED, 0);
	}
}

void holders_update(struct lock_file *f, const struct lock_command *c,
		    const struct fs_result *result)
{
	struct holder *h;

	LIST_FOREACH (h, &f->holders, link) {
		if (c->kind != COMMAND_RELEASE && is_owner(h, &c->lock)) {
			learn_result(f, h, c, result);
		} else if (c->kind == COMMAND_RELEASE &&
			   h->handle == c->lock.handle) {
			holder_step(h, HOLDER_ON_FREED, 0);
		}
	}
}

/* May a change that began before an unlock still have to be fenced (locker.h, LC13)? The
 * commands of a file follow such changes. But after a takeover, the queue lacks the unlock
 * until its call is repeated. */
static bool may_have_earlier_changes(const struct lock_file *f,
				     uint64_t freed_ms)
{
	const struct locker *l = f->locker;

	return !TAILQ_EMPTY(&f->queue) || l->is_resuming ||
	       l->parked_count > 0 ||
	       l->config.holds_back(l->config.context, freed_ms);
}

bool holders_sweep(struct lock_file *f)
{
	bool must_repeat = false;
	struct holder *next;

	for (struct holder *h = LIST_FIRST(&f->holders); h != NULL; h = next) {
		next = LIST_NEXT(h, link);
		if (h->commands == 0 &&
		    (h->state == HOLDER_IDLE || f->locker->is_stopped)) {
			LIST_REMOVE(h, link);
			takeover_state_remove(f->locker->config.takeover_state,
					      TAKEOVER_STATE_HOLDERS, h->slot);
			holder_free(h);
			continue;
		}
		if (h->freed_ms != 0 &&
		    !may_have_earlier_changes(f, h->freed_ms)) {
			holder_set_freed(h, 0);
		}
		must_repeat = must_repeat || h->freed_ms != 0;
		holder_save(f, h);
	}
	return must_repeat;
}
