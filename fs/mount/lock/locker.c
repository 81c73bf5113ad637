/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>

#include "base/mem.h"
#include "fs/mount/lock/locker_internal.h"

/* --- Records in the takeover state ---------------------------------------- */

/* A call that is not answered yet needs no record: the next daemon repeats it
 * with the same ticket, which changes nothing if it was applied. So there are
 * records only of holders, and of commands that outlive their calls (locker.h,
 * LC2 and LC3). All of those remove locks, so their order does not matter.
 * But the end of a run needs the fence, so it must precede the release. */

/* Release 0.4.0 takes CLAIMED for LOST, because it cannot find such locks. */
enum { RECORD_LOST = 1, RECORD_CLAIMED = 2 };

struct holder_record {
	uint64_t ino, handle, owner, fence;
	uint32_t pid;
	bool is_flock, may_hold, fences_process;
	uint8_t fate; /* RECORD_*; padding before release 0.4.0 */
	/* The local locks; zeros before that release. */
	uint64_t held : 8, exclusive : 8;
	/* Zeros before release 0.5.0. until_ms is released_ms if is_released, else
	 * freed_ms. */
	uint64_t needs_no_name : 1, is_released : 1, has_freed : 1;
	uint64_t until_ms : 44, must_downgrade : 1;
	uint64_t since_ns;
};
static_assert(sizeof(struct holder_record) == 56, "takeover_state.h, LE3");
#define UNTIL_MS_MAX ((1ULL << 44) - 1)

/* From release 0.5.0 on, freed_ms of the command is attached. */
struct unlock_record {
	uint64_t ino, handle, owner, ticket, first, last;
	uint32_t flags;
	bool withdraws;
};
static_assert(sizeof(struct unlock_record) == 56, "takeover_state.h, LE3");

void holder_save(struct lock_file *f, struct holder *h)
{
	uint64_t until_ms = h->released_ms != 0 ? h->released_ms : h->freed_ms;
	struct holder_record record = {
		.ino = f->ino,
		.handle = h->handle,
		.owner = h->owner,
		.fence = h->fence,
		.pid = h->pid,
		.is_flock = h->is_flock,
		.may_hold = h->may_hold || h->commands > 0,
		.fences_process = h->fences_process,
		.fate = h->is_lost	? RECORD_LOST
			: h->is_claimed ? RECORD_CLAIMED
					: 0,
		.held = h->local.held,
		.exclusive = h->local.exclusive,
		.needs_no_name = f->needs_no_name,
		.is_released = h->released_ms != 0,
		.has_freed = h->freed_ms != 0,
		.until_ms = until_ms & UNTIL_MS_MAX,
		.must_downgrade = h->must_downgrade,
		.since_ns = h->local.since_ns,
	};

	takeover_state_put(f->locker->config.takeover_state,
			   TAKEOVER_STATE_HOLDERS, &h->slot,
			   bytes_of(&record, sizeof record));
}

void command_save(struct lock_file *f, struct lock_command *c)
{
	struct unlock_record record = {
		.ino = f->ino,
		.handle = c->lock.handle,
		.owner = c->lock.owner,
		.ticket = c->lock.ticket,
		.first = c->lock.first,
		.last = c->lock.last,
		.flags = c->lock.flags,
		.withdraws = c->kind != COMMAND_UNLOCK,
	};

	if (c->slot == 0) {
		(void)takeover_state_add(f->locker->config.takeover_state,
					 TAKEOVER_STATE_UNLOCKS, &c->slot,
					 bytes_of(&record, sizeof record),
					 bytes_of(&c->freed_ms,
						  sizeof c->freed_ms));
	}
}

/* --- Holders; the mutex is held ------------------------------------------- */

/* The replicated state forgets a lock when its session ends, so the holders
 * keep the fence (locker.h, LC5). They also save the proposal when a process
 * closes a file on which it has no locks. */

static bool is_owner(const struct holder *h, const struct fs_lock *lock)
{
	return h->owner == lock->owner &&
	       h->is_flock == ((lock->flags & FS_LOCK_FLOCK) != 0);
}

/* Return the holder of lock's owner and handle; it is added if necessary. */
static struct holder *holder_of(struct lock_file *f, const struct fs_lock *lock)
{
	struct holder *h;

	LIST_FOREACH (h, &f->holders, link) {
		if (h->handle == lock->handle && is_owner(h, lock)) {
			return h;
		}
	}
	h = mem_zalloc(sizeof *h);
	h->handle = lock->handle;
	h->owner = lock->owner;
	h->is_flock = (lock->flags & FS_LOCK_FLOCK) != 0;
	LIST_INSERT_HEAD(&f->holders, h, link);
	return h;
}

/* Return a holder of lock's owner that may have something to unlock, or a fence
 * that an unlock can end. NULL: there is none. */
static struct holder *holder_to_unlock(struct lock_file *f,
				       const struct fs_lock *lock)
{
	struct holder *h;

	LIST_FOREACH (h, &f->holders, link) {
		if (is_owner(h, lock) &&
		    (h->may_hold || h->commands > 0 ||
		     (h->fences_process && h->fence != 0))) {
			return h;
		}
	}
	return NULL;
}

/* Set closing_ms for all holders of a handle. Return one of them, or NULL. */
static struct holder *holders_closing(struct lock_file *f, uint64_t handle,
				      uint64_t until_ms)
{
	struct holder *found = NULL;
	struct holder *h;

	LIST_FOREACH (h, &f->holders, link) {
		if (h->handle == handle) {
			if (until_ms == UINT64_MAX && h->released_ms == 0) {
				h->released_ms =
					h->closing_ms != 0
						? h->closing_ms - RELEASE_MS
						: clock_ms();
			}
			h->closing_ms = until_ms;
			found = h;
		}
	}
	return found;
}

bool holders_is_closing(const struct lock_file *f, uint64_t handle,
			uint64_t now_ms)
{
	const struct holder *h;

	LIST_FOREACH (h, &f->holders, link) {
		if (h->handle == handle && now_ms < h->closing_ms) {
			return true;
		}
	}
	return false;
}

/* Return a holder of the handle that has a fence, or NULL. */
static const struct holder *fenced_holder(const struct lock_file *f,
					  uint64_t handle)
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
		    h->pid == lock->pid && h->closing_ms != UINT64_MAX) {
			return h->fence;
		}
	}
	return 0;
}

uint64_t holders_fence(const struct lock_file *f, const struct lock_command *c)
{
	const struct holder *h = fenced_holder(f, c->lock.handle);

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

void holders_update(struct lock_file *f, const struct lock_command *c,
		    const struct fs_result *result)
{
	struct holder *h;

	LIST_FOREACH (h, &f->holders, link) {
		if (c->kind != COMMAND_RELEASE && is_owner(h, &c->lock)) {
			h->may_hold = result->holds;
			if (!result->holds &&
			    (h->fence == result->session || ends_loss(h, c))) {
				h->fence = 0;
				holder_set_loss(f->locker, h, false, 0);
				holder_save(f, h); /* before c's record goes */
			}
		} else if (c->kind == COMMAND_RELEASE &&
			   h->handle == c->lock.handle) {
			h->may_hold = false;
			h->fence = 0;
			holder_set_loss(f->locker, h, false, 0);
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

/* Free the holders that are not needed, and record the others. Return true if that
 * must be repeated, because one still fences earlier changes. */
static bool holders_sweep(struct lock_file *f)
{
	bool must_repeat = false;
	struct holder *next;

	for (struct holder *h = LIST_FIRST(&f->holders); h != NULL; h = next) {
		bool is_needed = h->may_hold || h->fence != 0;

		next = LIST_NEXT(h, link);
		if (h->commands == 0 && (!is_needed || f->locker->is_stopped)) {
			holder_set_loss(f->locker, h, false, 0);
			LIST_REMOVE(h, link);
			takeover_state_remove(f->locker->config.takeover_state,
					      TAKEOVER_STATE_HOLDERS, h->slot);
			mem_free(h);
			continue;
		}
		if (h->freed_ms != 0 &&
		    !may_have_earlier_changes(f, h->freed_ms)) {
			holder_set_loss(f->locker, h, h->is_lost, 0);
		}
		must_repeat = must_repeat || h->freed_ms != 0;
		holder_save(f, h);
	}
	return must_repeat;
}

/* --- Files; the mutex is held --------------------------------------------- */

struct lock_file *lock_file_find(struct locker *l, uint64_t ino)
{
	struct lock_file *f;

	HASH_FIND(hh, l->files, &ino, sizeof ino, f);
	return f;
}

/* Return the file; it is added if necessary. */
static struct lock_file *file_get(struct locker *l, uint64_t ino)
{
	struct lock_file *f = lock_file_find(l, ino);

	if (f == NULL) {
		f = mem_zalloc(sizeof *f);
		f->locker = l;
		f->ino = ino;
		TAILQ_INIT(&f->queue);
		TAILQ_INIT(&f->waiting);
		TAILQ_INIT(&f->lingering);
		HASH_ADD(hh, l->files, ino, sizeof f->ino, f);
	}
	return f;
}

void locker_want_tick(struct locker *l)
{
	if (!l->is_tick_due && !l->is_stopped) {
		l->is_tick_due = true;
		l->config.wake(l->config.context);
	}
}

static void set_ticking(struct lock_file *f, bool is_ticking)
{
	struct locker *l = f->locker;

	if (is_ticking && !f->is_ticking) {
		LIST_INSERT_HEAD(&l->ticking, f, ticking_link);
	} else if (!is_ticking && f->is_ticking) {
		LIST_REMOVE(f, ticking_link);
	}
	f->is_ticking = is_ticking;
	if (is_ticking) {
		locker_want_tick(l);
	}
}

void lock_file_want_tick(struct lock_file *f)
{
	set_ticking(f, true);
}

static bool is_nameless(const struct lock_file *f)
{
	struct fs_attr attr;
	int rc = fs_getattr(kv_newest(f->locker->config.kv), f->ino, &attr);

	return rc == -ESTALE || (rc == 0 && attr.nlink == 0);
}

/* locker.h, LC14. The sessions are read after the state, so the file had lost its
 * name while they were confirmed. If one is in doubt, this is repeated. */
static void look_up_name(struct lock_file *f)
{
	struct kv *kv = f->locker->config.kv;
	const struct holder *h;

	f->may_be_nameless = false;
	if (!f->locker->is_hard || f->needs_no_name || !is_nameless(f)) {
		return;
	}
	LIST_FOREACH (h, &f->holders, link) {
		if (h->fence != 0 && !h->is_lost &&
		    !kv_session_is_confirmed(kv, h->fence)) {
			f->may_be_nameless =
				!kv_session_has_ended(kv, h->fence);
			return;
		}
	}
	f->needs_no_name = true;
}

void lock_file_advance(struct lock_file *f)
{
	bool must_sweep_again;

	commands_advance(f);
	if (f->may_be_nameless) {
		look_up_name(f);
	}
	must_sweep_again = holders_sweep(f);
	set_ticking(f, !TAILQ_EMPTY(&f->queue) || !TAILQ_EMPTY(&f->lingering) ||
			       f->may_be_nameless || must_sweep_again ||
			       (f->has_changed && !TAILQ_EMPTY(&f->waiting)));
	if (!f->is_ticking && LIST_EMPTY(&f->holders)) {
		HASH_DEL(f->locker->files, f);
		mem_free(f);
	}
}

static void advance_all(struct locker *l)
{
	struct lock_file *f;
	struct lock_file *next;

	HASH_ITER (hh, l->files, f, next) {
		f->has_changed = f->may_be_nameless = true;
		f->knows_foreign = false;
		lock_file_advance(f);
	}
}

/* --- Events of kv --------------------------------------------------------- */

static void on_done(void *context, int status, struct bytes encoded);

/* All proposals get the same time and are never interrupted, so kv gives them
 * up in order. A late copy of one is then ignored after the next one
 * (kv/propose.h), and cannot overtake its own withdrawal. On a hard mount an
 * older change may still wait, so there they are never given up. */
static void propose(struct lock_file *f)
{
	const struct locker_config *config = &f->locker->config;
	struct buffer operation = f->operation;
	struct kv *kv = config->kv;

	f->operation = (struct buffer){0};
	if (f->session == 0) {
		(void)kv_propose(kv, buffer_bytes(&operation),
				 clock_ms() + config->timeout_ms, on_done, f);
	} else {
		(void)kv_enqueue_in(kv, f->session, buffer_bytes(&operation),
				    KV_NO_DEADLINE, on_done, f, NULL);
		kv_wake(kv);
	}
	buffer_deinit(&operation);
}

void locker_unlock_and_act(struct locker *l)
{
	struct call_queue answers = STAILQ_HEAD_INITIALIZER(answers);
	struct file_queue proposing = STAILQ_HEAD_INITIALIZER(proposing);
	struct reclaim_queue reclaiming = STAILQ_HEAD_INITIALIZER(reclaiming);
	bool is_unused = l->users == 0;
	struct locker_call *call;
	struct lock_file *f;

	STAILQ_CONCAT(&answers, &l->answers);
	STAILQ_CONCAT(&proposing, &l->proposing);
	STAILQ_CONCAT(&reclaiming, &l->reclaiming);
	pthread_mutex_unlock(&l->mutex);
	reclaim_propose_all(&reclaiming);
	while ((f = STAILQ_FIRST(&proposing)) != NULL) {
		STAILQ_REMOVE_HEAD(&proposing, proposing_link);
		propose(f);
	}
	while ((call = STAILQ_FIRST(&answers)) != NULL) {
		STAILQ_REMOVE_HEAD(&answers, link);
		call->done(call);
	}
	if (is_unused) {
		pthread_mutex_destroy(&l->mutex);
		mem_free(l);
	}
}

static void on_done(void *context, int status, struct bytes encoded)
{
	struct lock_file *f = context;
	struct locker *l = f->locker;

	pthread_mutex_lock(&l->mutex);
	l->users--;
	f->knows_foreign = false;
	command_done(f, status, encoded);
	lock_file_advance(f);
	locker_unlock_and_act(l);
}

/* The end of a session changes its locks, so a notification reports it. */
static void watch_session(struct locker *l)
{
	if (l->is_hard && l->files != NULL) {
		locker_want_tick(l);
	}
}

/* The state may be ahead of the notification, so the last one of a name decides who
 * has removed the file. A rename announces the file that it replaces only by its
 * attributes. */
static void on_file_changed(struct lock_file *f,
			    const struct fs_notification *n)
{
	const char *name = f->locker->config.node_name;

	if (n->kind == FS_NOTIFICATION_LOCKS) {
		watch_session(f->locker);
		f->has_changed = true;
		f->knows_foreign = false;
	} else {
		f->may_be_nameless = true;
	}
	if (n->kind == FS_NOTIFICATION_ENTRY) {
		f->needs_no_name = name != NULL &&
				   bytes_equal(n->mount, bytes_of_text(name)) &&
				   is_nameless(f);
	}
	lock_file_advance(f);
}

static void on_notification(void *context, uint64_t index, struct bytes encoded)
{
	struct locker *l = context;
	struct fs_notification n;

	(void)index;
	if (encoded.size == 0) {
		pthread_mutex_lock(&l->mutex);
		watch_session(l);
		advance_all(l);
		locker_unlock_and_act(l);
	} else if (fs_notification_decode(encoded, &n) == 0 &&
		   (n.kind == FS_NOTIFICATION_LOCKS ||
		    n.kind == FS_NOTIFICATION_ENTRY ||
		    n.kind == FS_NOTIFICATION_ATTR)) {
		struct lock_file *f;

		pthread_mutex_lock(&l->mutex);
		f = lock_file_find(l, n.ino);
		if (f != NULL) {
			on_file_changed(f, &n);
		}
		locker_unlock_and_act(l);
	}
}

/* --- Life cycle ----------------------------------------------------------- */

struct locker *locker_new(const struct locker_config *config)
{
	struct locker *l = mem_zalloc(sizeof *l);

	l->config = *config;
	l->users = 1;
	pthread_mutex_init(&l->mutex, NULL);
	STAILQ_INIT(&l->answers);
	STAILQ_INIT(&l->proposing);
	STAILQ_INIT(&l->reclaiming);
	TAILQ_INIT(&l->changes);
	kv_watch(config->kv, on_notification, l);
	return l;
}

static void restore_holder(struct lock_file *f, struct holder_record record,
			   uint32_t slot)
{
	struct fs_lock like = {.handle = record.handle,
			       .owner = record.owner,
			       .flags = record.is_flock ? FS_LOCK_FLOCK : 0};
	struct holder *h = holder_of(f, &like);
	struct locker *l = f->locker;

	f->needs_no_name = f->needs_no_name || record.needs_no_name;
	h->slot = slot;
	h->fence = record.fence;
	h->pid = record.pid;
	h->local = (struct local_locks){record.held, record.exclusive,
					record.since_ns};
	h->may_hold = record.may_hold;
	h->fences_process = record.fences_process;
	h->is_claimed = record.fate == RECORD_CLAIMED;
	h->must_downgrade = record.must_downgrade;
	h->released_ms = record.is_released ? record.until_ms : 0;
	holder_set_loss(l, h,
			record.fate == RECORD_LOST && h->fence != 0 &&
				l->is_hard &&
				h->fence != kv_session(l->config.kv),
			record.has_freed ? record.until_ms : 0);
}

/* Return `otherwise` if the record has no time. */
static uint64_t restore_freed_ms(struct locker *l, uint32_t slot,
				 uint64_t otherwise)
{
	struct buffer attachment = {0};
	uint64_t freed_ms = otherwise;

	takeover_state_attachment(l->config.takeover_state,
				  TAKEOVER_STATE_UNLOCKS, slot, &attachment);
	if (attachment.size == sizeof freed_ms) {
		memcpy(&freed_ms, attachment.data, sizeof freed_ms);
	}
	buffer_deinit(&attachment);
	return freed_ms;
}

static void restore_unlock(struct lock_file *f,
			   const struct unlock_record *record, uint32_t slot)
{
	struct fs_lock lock = {.handle = record->handle,
			       .owner = record->owner,
			       .ticket = record->ticket,
			       .first = record->first,
			       .last = record->last,
			       .flags = record->flags};
	struct lock_command *c = command_add(
		f, record->withdraws ? COMMAND_WITHDRAW : COMMAND_UNLOCK,
		holder_of(f, &lock), NULL);

	c->lock = lock;
	c->slot = slot;
	c->freed_ms = restore_freed_ms(f->locker, slot, c->began_ms + 1);
}

static void restore(struct locker *l)
{
	struct takeover_state *takeover_state = l->config.takeover_state;
	const struct holder_record *holder;
	const struct unlock_record *unlock;
	uint32_t slot = 0;

	l->kept_session = takeover_state_head(takeover_state)->kept_session;
	while ((holder = takeover_state_next(takeover_state,
					     TAKEOVER_STATE_HOLDERS, &slot)) !=
	       NULL) {
		restore_holder(file_get(l, holder->ino), *holder, slot);
	}
	slot = 0;
	while ((unlock = takeover_state_next(takeover_state,
					     TAKEOVER_STATE_UNLOCKS, &slot)) !=
	       NULL) {
		restore_unlock(file_get(l, unlock->ino), unlock, slot);
	}
}

static void release(struct lock_file *f, struct holder *h)
{
	command_add(f, COMMAND_RELEASE, h, NULL)->freed_ms = h->released_ms;
}

/* If the time of the close is not known, the calls that are repeated now count as
 * earlier. */
static void resume_holder(struct lock_file *f, struct holder *h, bool is_open)
{
	if (!is_open) {
		h->closing_ms = UINT64_MAX;
		h->released_ms =
			h->released_ms != 0 ? h->released_ms : clock_ms() + 1;
	}
	holder_announce_loss(f->locker, h);
	/* A reclaim may have brought its locks back. */
	if (h->may_hold &&
	    (h->is_lost || (h->is_claimed && !f->locker->is_hard))) {
		holder_free_locks(f, h);
	}
	if (!is_open) {
		release(f, h);
	}
}

static void resume_holders(struct locker *l,
			   bool (*is_open)(void *context, uint64_t handle))
{
	struct holder *h;

	for (struct lock_file *f = l->files; f != NULL; f = f->hh.next) {
		LIST_FOREACH (h, &f->holders, link) {
			if (h->slot != 0) {
				resume_holder(f, h,
					      is_open(l->config.context,
						      h->handle));
			}
		}
	}
}

void locker_disown(struct locker *l, uint64_t ino,
		   const struct fs_lock *request)
{
	command_save(&(struct lock_file){.locker = l, .ino = ino},
		     &(struct lock_command){.kind = COMMAND_WITHDRAW,
					    .lock = *request,
					    .freed_ms = clock_ms()});
}

void locker_resume(struct locker *l,
		   bool (*is_open)(void *context, uint64_t handle))
{
	pthread_mutex_lock(&l->mutex);
	restore(l);
	resume_holders(l, is_open);
	l->is_resuming = l->is_hard;
	if (l->is_resuming) {
		locker_want_tick(l);
	}
	l->settled_session = 0;
	watch_session(l);
	advance_all(l);
	locker_unlock_and_act(l);
}

void locker_set_hard(struct locker *l, bool is_hard)
{
	pthread_mutex_lock(&l->mutex);
	if (l->is_hard != is_hard) {
		l->is_hard = is_hard;
		l->settled_session = 0;
		loss_of_dormant_locks(l);
		watch_session(l);
		for (struct lock_file *f = l->files; f != NULL && is_hard;
		     f = f->hh.next) {
			f->may_be_nameless = true;
			lock_file_want_tick(f);
		}
	}
	if (!is_hard) {
		reclaim_keep_sessions(l, 0);
	}
	pthread_mutex_unlock(&l->mutex);
}

/* The next daemon needs the results of the changes that this one leaves in flight. Any
 * later proposal in their session would make the state forget them
 * (kv/session_resume.h, SU2), so that session is given up first. */
void locker_stop(struct locker *l)
{
	bool leaves_changes;

	kv_unwatch(l->config.kv, on_notification, l);
	pthread_mutex_lock(&l->mutex);
	leaves_changes = !TAILQ_EMPTY(&l->changes) &&
			 takeover_state_is_frozen(l->config.takeover_state);
	pthread_mutex_unlock(&l->mutex);
	if (leaves_changes) {
		kv_give_up_session(l->config.kv);
	}
	pthread_mutex_lock(&l->mutex);
	l->is_stopped = true;
	advance_all(l);
	locker_unlock_and_act(l);
	changes_advance(l);
}

void locker_free(struct locker *l)
{
	pthread_mutex_lock(&l->mutex);
	l->users--;
	locker_unlock_and_act(l);
}

void locker_tick(struct locker *l)
{
	struct lock_file *next;

	pthread_mutex_lock(&l->mutex);
	l->is_tick_due = l->is_resuming = false;
	pthread_mutex_unlock(&l->mutex);
	changes_advance(l);
	pthread_mutex_lock(&l->mutex);
	if (l->is_hard &&
	    kv_session_has_ended(l->config.kv, reclaim_settled_session(l))) {
		watch_session(l);
	}
	for (struct lock_file *f = LIST_FIRST(&l->ticking); f != NULL;
	     f = next) {
		next = LIST_NEXT(f, ticking_link);
		f->has_failed = false;
		lock_file_advance(f);
	}
	locker_unlock_and_act(l);
}

/* --- Calls ---------------------------------------------------------------- */

void locker_set(struct locker *l, struct locker_call *call)
{
	bool is_unlock = call->lock.type == FS_UNLOCKED;
	struct lock_file *f;
	struct holder *holder;

	pthread_mutex_lock(&l->mutex);
	f = file_get(l, call->ino);
	/* A run may have a lock that is lost, and so no longer held. */
	holder = is_unlock && !(call->lock.flags & FS_LOCK_RUN)
			 ? holder_to_unlock(f, &call->lock)
			 : holder_of(f, &call->lock);
	if (holder != NULL) {
		command_add(f, is_unlock ? COMMAND_UNLOCK : COMMAND_ACQUIRE,
			    holder, call);
	} else {
		STAILQ_INSERT_TAIL(&l->answers, call, link);
	}
	lock_file_advance(f);
	locker_unlock_and_act(l);
}

void locker_test(struct locker *l, struct locker_call *call)
{
	struct lock_file *f;

	pthread_mutex_lock(&l->mutex);
	f = file_get(l, call->ino);
	command_add(f, COMMAND_TEST, NULL, call);
	lock_file_advance(f);
	locker_unlock_and_act(l);
}

void locker_interrupt(struct locker *l, struct locker_call *call)
{
	struct lock_file *f;

	pthread_mutex_lock(&l->mutex);
	if (call->interrupted_ms == 0) {
		call->interrupted_ms = clock_ms();
	}
	f = lock_file_find(l, call->ino);
	if (f != NULL) {
		set_ticking(f, true);
	}
	pthread_mutex_unlock(&l->mutex);
}

bool locker_closing(struct locker *l, uint64_t ino, uint64_t handle,
		    uint64_t owner)
{
	struct lock_file *f;
	bool may_hold = false;

	pthread_mutex_lock(&l->mutex);
	f = lock_file_find(l, ino);
	if (f != NULL) {
		const struct holder *h =
			holders_closing(f, handle, clock_ms() + RELEASE_MS);

		if (h != NULL && h->is_lost) {
			l->lost_closing_ms = h->closing_ms;
		}
		may_hold = holder_to_unlock(f, &(struct fs_lock){
						       .owner = owner}) != NULL;
	}
	pthread_mutex_unlock(&l->mutex);
	return may_hold;
}

void locker_closed(struct locker *l, uint64_t ino, uint64_t owner)
{
	struct lock_file *f;
	struct holder *holder;

	pthread_mutex_lock(&l->mutex);
	f = lock_file_find(l, ino);
	holder = f != NULL ? holder_to_unlock(f,
					      &(struct fs_lock){.owner = owner})
			   : NULL;
	if (holder != NULL) {
		holder_free_locks(f, holder);
		lock_file_advance(f);
	}
	locker_unlock_and_act(l);
}

void locker_release(struct locker *l, uint64_t ino, uint64_t handle)
{
	struct lock_file *f;
	struct holder *holder;

	pthread_mutex_lock(&l->mutex);
	f = lock_file_find(l, ino);
	holder = f != NULL ? holders_closing(f, handle, UINT64_MAX) : NULL;
	if (holder != NULL) {
		release(f, holder);
		lock_file_advance(f);
	}
	locker_unlock_and_act(l);
}

/* --- Fences --------------------------------------------------------------- */

uint64_t locker_fence(struct locker *l, uint64_t ino, uint64_t handle)
{
	const struct lock_file *f;
	const struct holder *h;
	uint64_t fence;

	pthread_mutex_lock(&l->mutex);
	f = lock_file_find(l, ino);
	h = f != NULL ? fenced_holder(f, handle) : NULL;
	fence = h != NULL ? h->fence : 0;
	pthread_mutex_unlock(&l->mutex);
	return fence;
}

/* No lock has this owner, so no unlock takes the fence away. */
void locker_set_fence(struct locker *l, uint64_t ino, uint64_t handle,
		      uint64_t fence, uint32_t pid)
{
	struct lock_file *f;
	struct holder *h;

	pthread_mutex_lock(&l->mutex);
	f = file_get(l, ino);
	h = holder_of(f, &(struct fs_lock){.handle = handle, .owner = ~handle});
	h->fence = fence;
	h->pid = pid;
	if (fence != l->settled_session) {
		l->settled_session = 0; /* it is dormant or lost */
		watch_session(l);
	}
	lock_file_advance(f);
	locker_unlock_and_act(l);
}

bool locker_fences_processes(struct locker *l, uint64_t ino)
{
	const struct lock_file *f;
	const struct holder *h;

	pthread_mutex_lock(&l->mutex);
	f = lock_file_find(l, ino);
	h = f != NULL ? LIST_FIRST(&f->holders) : NULL;
	while (h != NULL && !h->fences_process) {
		h = LIST_NEXT(h, link);
	}
	pthread_mutex_unlock(&l->mutex);
	return h != NULL;
}

bool locker_process_has_record_lock(struct locker *l, uint32_t pid,
				    uint64_t ino)
{
	const struct lock_file *f;
	const struct holder *h;

	pthread_mutex_lock(&l->mutex);
	f = lock_file_find(l, ino);
	h = f != NULL ? LIST_FIRST(&f->holders) : NULL;
	while (h != NULL && (h->is_flock || h->pid != pid)) {
		h = LIST_NEXT(h, link);
	}
	pthread_mutex_unlock(&l->mutex);
	return h != NULL;
}

uint64_t locker_fence_of_process(struct locker *l, uint32_t pid, uint64_t ino)
{
	const struct holder *h;
	uint64_t fence = 0;

	pthread_mutex_lock(&l->mutex);
	for (const struct lock_file *f = l->files; f != NULL; f = f->hh.next) {
		LIST_FOREACH (h, &f->holders, link) {
			if (h->fences_process && h->pid == pid &&
			    (ino == 0 || f->ino == ino) && h->fence != 0 &&
			    h->closing_ms != UINT64_MAX &&
			    (fence == 0 || h->fence < fence)) {
				fence = h->fence;
			}
		}
	}
	pthread_mutex_unlock(&l->mutex);
	return fence;
}
