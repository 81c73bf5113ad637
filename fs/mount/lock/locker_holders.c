/* SPDX-License-Identifier: Apache-2.0 */
/* locker_holders.c - the holders of one file (lock_holder.h). The mutex is held. */
#include "fs/mount/lock/locker_internal.h"

enum { FEW_HOLDERS = 32 };

void holder_touch(struct lock_file *f, struct holder *h)
{
	if (!h->is_touched) {
		h->is_touched = true;
		LIST_INSERT_HEAD(&f->touched, h, touched_link);
	}
}

void holders_touch_all(struct lock_file *f)
{
	struct holder *h;

	LIST_FOREACH (h, &f->holders, link) {
		holder_touch(f, h);
	}
}

struct holder *holders_of_handle(const struct lock_file *f, uint64_t handle)
{
	return holder_groups_of_handle(f->locker->groups, f->ino, handle);
}

struct holder *holders_of_owner(const struct lock_file *f,
				const struct fs_lock *lock)
{
	return holder_groups_of_owner(f->locker->groups, f->ino, lock->owner,
				      (lock->flags & FS_LOCK_FLOCK) != 0);
}

struct holder *holders_add(struct lock_file *f, const struct holder *initial)
{
	struct holder *h = holder_new(&f->locker->processes, initial);

	LIST_INSERT_HEAD(&f->holders, h, link);
	f->holder_count++;
	holder_groups_add(&f->locker->groups, h);
	holder_touch(f, h);
	return h;
}

struct holder *holders_get(struct lock_file *f, const struct fs_lock *lock)
{
	struct holder *h = holders_of_owner(f, lock);

	while (h != nullptr && h->handle != lock->handle) {
		h = LIST_NEXT(h, owner_link);
	}
	if (h != nullptr) {
		return h;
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
	struct holder *h = holders_of_owner(f, lock);

	while (h != nullptr && !holder_may_hold(h) && h->commands == 0 &&
	       !(h->fences_process && h->fence != 0)) {
		h = LIST_NEXT(h, owner_link);
	}
	return h;
}

/* --- Closes --------------------------------------------------------------- */

struct holder *holders_close(struct lock_file *f, uint64_t handle)
{
	uint64_t now_ms = clock_ms();
	struct holder *found = nullptr;

	for (struct holder *h = holders_of_handle(f, handle); h != nullptr;
	     h = LIST_NEXT(h, handle_link)) {
		h->closed_ms = h->is_released ? h->closed_ms : now_ms;
		found = h;
	}
	return found;
}

bool holders_release(struct lock_file *f, uint64_t handle)
{
	struct holder *found = nullptr;

	for (struct holder *h = holders_of_handle(f, handle); h != nullptr;
	     h = LIST_NEXT(h, handle_link)) {
		h->closed_ms = h->closed_ms != 0 ? h->closed_ms : clock_ms();
		h->is_released = true;
		holder_touch(f, h);
		found = h;
	}
	if (found != nullptr) {
		command_add(f, COMMAND_RELEASE, found, nullptr);
	}
	return found != nullptr;
}

bool holders_is_closing(const struct lock_file *f, uint64_t handle,
			uint64_t now_ms)
{
	const struct holder *h = holders_of_handle(f, handle);

	while (h != nullptr && !h->is_released &&
	       (h->closed_ms == 0 || now_ms >= h->closed_ms + RELEASE_MS)) {
		h = LIST_NEXT(h, handle_link);
	}
	return h != nullptr;
}

/* --- Fences --------------------------------------------------------------- */

const struct holder *holders_fenced(const struct lock_file *f, uint64_t handle)
{
	const struct holder *h = holders_of_handle(f, handle);

	while (h != nullptr && h->fence == 0) {
		h = LIST_NEXT(h, handle_link);
	}
	return h;
}

/* The connections of an SQLite process share its locks, but each asks for more
 * through a descriptor of its own. */
static uint64_t fence_of_owner(const struct lock_file *f,
			       const struct fs_lock *lock)
{
	for (const struct holder *h = holders_of_owner(f, lock); h != nullptr;
	     h = LIST_NEXT(h, owner_link)) {
		if (h->fences_process && h->fence != 0 && h->pid == lock->pid &&
		    !h->is_released) {
			return h->fence;
		}
	}
	return 0;
}

uint64_t holders_fence(const struct lock_file *f, const struct lock_command *c)
{
	const struct holder *h = holders_fenced(f, c->lock.handle);

	if (c->kind == COMMAND_UNLOCK) {
		return h != nullptr && !h->fences_process ? h->fence : 0;
	}
	return h != nullptr ? h->fence : fence_of_owner(f, &c->lock);
}

/* --- Results -------------------------------------------------------------- */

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

	if (c->kind == COMMAND_RELEASE) {
		h = holders_of_handle(f, c->lock.handle);
		for (; h != nullptr; h = LIST_NEXT(h, handle_link)) {
			holder_step(h, HOLDER_ON_FREED, 0);
			holder_touch(f, h);
		}
	} else {
		h = holders_of_owner(f, &c->lock);
		for (; h != nullptr; h = LIST_NEXT(h, owner_link)) {
			learn_result(f, h, c, result);
			holder_touch(f, h);
		}
	}
}

/* --- The sweep ------------------------------------------------------------ */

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

static bool is_needed(const struct lock_file *f, const struct holder *h)
{
	return h->commands > 0 ||
	       (h->state != HOLDER_IDLE && !f->locker->is_stopped);
}

static void discard(struct lock_file *f, struct holder *h)
{
	LIST_REMOVE(h, touched_link);
	LIST_REMOVE(h, link);
	f->holder_count--;
	holder_groups_remove(&f->locker->groups, h);
	takeover_state_remove(f->locker->config.takeover_state,
			      TAKEOVER_STATE_HOLDERS, h->slot);
	holder_free(h);
}

/* A holder with freed_ms stays touched. */
static void record(struct lock_file *f, struct holder *h)
{
	if (h->freed_ms != 0 && !may_have_earlier_changes(f, h->freed_ms)) {
		holder_set_freed(h, 0);
	}
	holder_save(f, h);
	if (h->freed_ms == 0) {
		h->is_touched = false;
		LIST_REMOVE(h, touched_link);
	}
}

static void sweep(struct lock_file *f, struct holder *h)
{
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
	CHECK(h->is_touched ||
	      (is_needed(f, h) && h->freed_ms == 0 && holder_is_saved(f, h)));
#endif
	holder_touch(f, h);
	if (is_needed(f, h)) {
		record(f, h);
	} else {
		discard(f, h);
	}
}

/* A few holders are all visited, so that tests find a change that was not touched. */
bool holders_sweep(struct lock_file *f)
{
	bool has_few = f->holder_count <= FEW_HOLDERS;
	struct holder *h =
		has_few ? LIST_FIRST(&f->holders) : LIST_FIRST(&f->touched);

	for (struct holder *next; h != nullptr; h = next) {
		next = has_few ? LIST_NEXT(h, link)
			       : LIST_NEXT(h, touched_link);
		sweep(f, h);
	}
	return !LIST_EMPTY(&f->touched);
}
