/* SPDX-License-Identifier: Apache-2.0 */
/* locker_command.c - the states of a command, from its call to its end
 * (locker_internal.h has the diagram). */
#include <errno.h>
#include <stdlib.h>

#include "base/mem.h"
#include "fs/control/errmap.h"
#include "fs/mount/lock/locker_internal.h"
#include "fs/tree/lock/claim.h"

enum {
	INTERRUPT_MS = 1000,
	/* How long a refused flock(2) expects a release from another node. */
	REMOTE_RELEASE_MS = 20,
	REFUSALS_MAX = 2, /* so a request is repeated once */
};

static void move(struct lock_command *c, struct command_list *list)
{
	TAILQ_REMOVE(c->list, c, link);
	TAILQ_INSERT_TAIL(list, c, link);
	c->list = list;
}

/* The owner takes its exclusive lock for held, but only a shared one came back. */
static void fail_downgrade(struct lock_file *f, const struct lock_command *c)
{
	for (struct holder *h = holders_of_owner(f, &c->lock); h != nullptr;
	     h = LIST_NEXT(h, owner_link)) {
		holder_give_up(f, h);
	}
}

static void answer(struct lock_file *f, struct lock_command *c, int error)
{
	if (c->kind == COMMAND_UNLOCK && c->refusals > 0 && error == 0) {
		error = EAGAIN; /* see is_refused_upgrade() */
	}
	if (c->call != nullptr && c->frees_loss && !f->locker->is_stopped) {
		if (error != 0) {
			fail_downgrade(f, c);
		}
		c->holder->must_downgrade = false;
		holder_touch(f, c->holder);
	}
	if (c->call != nullptr) {
		c->call->error = error;
		STAILQ_INSERT_TAIL(&f->locker->answers, c->call, link);
		c->call = nullptr;
	}
}

static void finish(struct lock_file *f, struct lock_command *c, int error)
{
	answer(f, c, error);
	if (c->holder != nullptr) {
		CHECK(c->holder->commands > 0);
		c->holder->commands--;
		holder_touch(f, c->holder);
	}
	TAILQ_REMOVE(c->list, c, link);
	takeover_state_remove(f->locker->config.takeover_state,
			      TAKEOVER_STATE_UNLOCKS, c->slot);
	mem_free(c);
}

struct lock_command *command_add(struct lock_file *f, enum command_kind kind,
				 struct holder *holder,
				 struct locker_call *call)
{
	struct lock_command *c = mem_zalloc(sizeof *c);

	c->kind = kind;
	c->holder = holder;
	c->call = call;
	if (holder != nullptr) {
		holder->commands++;
		holder_touch(f, holder);
		c->lock.handle = holder->handle;
	}
	if (call != nullptr) {
		c->lock = call->lock;
		c->may_wait = call->may_wait;
		c->may_be_stored = call->is_repeated;
		c->has_waited = call->is_repeated && call->may_wait;
		c->frees_loss = call->is_repeated && holder != nullptr &&
				holder->must_downgrade &&
				c->lock.type == FS_SHARED;
	}
	if (c->lock.ticket == 0) {
		c->lock.ticket = ++f->locker->last_ticket;
	}
	c->began_ms = clock_ms();
	c->freed_ms = holder != nullptr && kind == COMMAND_RELEASE
			      ? holder->closed_ms
			      : c->began_ms;
	c->list = kind == COMMAND_TEST ? &f->lingering : &f->queue;
	TAILQ_INSERT_TAIL(c->list, c, link);
	return c;
}

void command_withdraw_first(struct lock_file *f, const struct lock_command *c)
{
	struct lock_command *first =
		command_add(f, COMMAND_WITHDRAW, c->holder, nullptr);

	CHECK(f->proposed == nullptr);
	first->lock = c->lock;
	command_save(f, first);
	TAILQ_REMOVE(&f->queue, first, link);
	TAILQ_INSERT_HEAD(&f->queue, first, link);
}

/* A downgrade gives its owner nothing new, and no withdrawal could undo it. It can be recognized
 * only for flock(2) and for the lock of an SQLite database. */
static bool is_delayed(const struct lock_command *c)
{
	bool is_downgrade = c->lock.type == FS_SHARED &&
			    c->holder->fence != 0 &&
			    (c->holder->is_flock || c->call->fences_process);

	return !is_downgrade && c->call->delays_grant != nullptr &&
	       c->call->delays_grant(c->call);
}

static void grant(struct lock_file *f, struct lock_command *c)
{
	if (c->call->fences_process) {
		c->holder->fences_process = true;
	}
	c->holder->is_read_only = c->call->is_read_only;
	holder_set_process(c->holder, c->lock.pid);
	holder_note_grant(c->holder, c->lock.type == FS_EXCLUSIVE &&
					     c->lock.first == 0 &&
					     c->lock.last == FS_LOCK_END);
	if (c->holder->fence == 0 && !c->call->sets_no_fence) {
		holder_step(c->holder, HOLDER_ON_GRANTED, c->lock.session);
	} else {
		holder_step(c->holder, HOLDER_ON_LISTED, 0);
	}
	f->may_be_nameless = true;
	finish(f, c, 0);
}

/* --- What is in the way of a command -------------------------------------- */

struct obstacles {
	struct fs_lock blocker; /* FS_UNLOCKED: no held lock conflicts */
	bool must_defeat; /* dormant locks are in its range (locker.h, LC15) */
	int error;
};

static bool may_defeat(const struct lock_file *f, const struct lock_command *c)
{
	const struct holder *h = c->call->spares_dormant
					 ? holders_of_owner(f, &c->lock)
					 : nullptr;

	while (h != nullptr && (!h->fences_process || h->fence == 0)) {
		h = LIST_NEXT(h, owner_link);
	}
	return c->kind == COMMAND_TEST && h == nullptr &&
	       kv_level(f->locker->config.kv) >= FS_LEVEL_UNDO;
}

/* A lock may become dormant or come back at any time, so both kinds are read in one view. */
static struct obstacles find_obstacles(const struct lock_file *f,
				       struct lock_command *c)
{
	struct kv *kv = f->locker->config.kv;
	struct kv_view *view = kv_view_open(kv);
	struct obstacles o = {};

	c->lock.session = kv_session(kv);
	o.error = -fs_lock_test(&view->reader, f->ino, &c->lock, &o.blocker);
	if (o.blocker.type == FS_UNLOCKED &&
	    !local_find_blocker(f, &c->lock, &o.blocker) && o.error == 0 &&
	    may_defeat(f, c)) {
		o.error = -claim_find_conflict(&view->reader, f->ino, &c->lock,
					       &o.must_defeat);
	}
	kv_view_close(kv, view);
	return o;
}

/* --- The queue ------------------------------------------------------------ */

/* Answer a command of the queue before its result is known. */
static void give_up(struct lock_file *f, struct lock_command *c, int error)
{
	if (c->call != nullptr && c->kind != COMMAND_TEST) {
		command_save(f, c);
	}
	if (c->kind == COMMAND_ACQUIRE || c->kind == COMMAND_TEST) {
		answer(f, c, error);
	} else {
		answer(f, c, c->kind == COMMAND_WITHDRAW ? EINTR : 0);
	}
}

/* Does the command before c unlock the same? Dropping c then keeps the queue
 * short while a program tries again and again without a quorum. */
static bool repeats_unlock(struct lock_command *c)
{
	const struct lock_command *before = TAILQ_PREV(c, command_list, link);

	return before != nullptr && before->kind == COMMAND_UNLOCK &&
	       c->kind == COMMAND_UNLOCK && before->holder == c->holder &&
	       before->lock.handle == c->lock.handle &&
	       before->lock.flags == c->lock.flags &&
	       before->lock.first == c->lock.first &&
	       before->lock.last == c->lock.last;
}

/* A wait for the lock of another owner ends at any signal. */
static bool is_patient(struct lock_command *c)
{
	return (c->kind == COMMAND_ACQUIRE || c->kind == COMMAND_TEST) &&
	       !c->has_waited && c->call != nullptr &&
	       c->call->patience != nullptr && c->call->patience(c->call) == 0;
}

/* A proposal does not fail early when there is no leader, so its call must. */
static bool is_late(const struct lock_file *f, const struct lock_command *c,
		    uint64_t now_ms)
{
	const struct locker *l = f->locker;
	uint64_t deadline_ms = c->began_ms + l->config.timeout_ms;

	return (now_ms >= deadline_ms || c->call != nullptr) &&
	       now_ms >= kv_deadline(l->config.kv, deadline_ms);
}

/* EINTR says that nothing has happened, but no withdrawal brings an exclusive lock back. */
static bool may_have_downgraded(const struct lock_file *f,
				const struct lock_command *c)
{
	return c->kind == COMMAND_ACQUIRE && c->lock.type == FS_SHARED &&
	       c->holder->fence != 0 && !c->has_waited &&
	       (c == f->proposed || c->may_be_stored);
}

static void expire(struct lock_file *f, struct lock_command *c, uint64_t now_ms)
{
	if (is_patient(c)) {
		return;
	}
	if (c->call != nullptr && c->call->interrupted_ms != 0 &&
	    now_ms >= c->call->interrupted_ms + INTERRUPT_MS) {
		give_up(f, c, may_have_downgraded(f, c) ? ETIMEDOUT : EINTR);
	} else if (!c->has_waited && is_late(f, c, now_ms)) {
		give_up(f, c, c == f->proposed ? ETIMEDOUT : EROFS);
	}
	if (c->call != nullptr || c == f->proposed) {
		return;
	}
	if (c->kind == COMMAND_ACQUIRE && c->may_be_stored) {
		c->kind = COMMAND_WITHDRAW;
	} else if (c->kind == COMMAND_ACQUIRE || c->kind == COMMAND_TEST ||
		   repeats_unlock(c)) {
		finish(f, c, 0);
	}
}

static void encode_lock(struct fs_op op, const struct fs_lock *lock,
			struct buffer *out)
{
	CLEANUP(buffer_deinit) struct buffer encoded = {};

	fs_lock_encode(lock, &encoded);
	op.uid = lock->uid;
	op.data = buffer_bytes(&encoded);
	fs_op_encode(&op, out);
}

static void encode(const struct lock_file *f, const struct lock_command *c,
		   struct buffer *out)
{
	struct fs_op op = {.kind = FS_OP_LOCK, .ino = f->ino};

	if (c->kind == COMMAND_WITHDRAW) {
		op.kind = FS_OP_WITHDRAW;
	} else if (c->kind == COMMAND_RELEASE) {
		op.kind = FS_OP_RELEASE;
	} else if (c->kind == COMMAND_TEST) {
		op.kind = FS_OP_DEFEAT;
	} else {
		op.flags = c->may_wait ? FS_WAIT : 0;
		op.fence = holders_fence(f, c);
	}
	encode_lock(op, &c->lock, out);
}

static void encode_end_of_run(const struct lock_file *f,
			      const struct lock_command *c, struct buffer *out)
{
	struct fs_op op = {.kind = FS_OP_RUN_END,
			   .ino = f->ino,
			   .handle = c->lock.handle,
			   .run_session = c->holder->fence};

	fs_op_encode(&op, out);
}

/* No command is decided while a dormant lock may still come back (locker.h, LC8), or
 * before the changes that wait (LC10). */
static bool is_held_up(struct locker *l)
{
	return l->parked_count > 0 ||
	       (kv_session(l->config.kv) != l->settled_session &&
		reclaim_settled_session(l) == 0);
}

static void serve_locally(struct lock_file *f)
{
	struct lock_command *next;

	if (TAILQ_EMPTY(&f->queue) || f->proposed != nullptr ||
	    is_held_up(f->locker)) {
		return;
	}
	for (struct lock_command *c = TAILQ_FIRST(&f->queue); c != nullptr;
	     c = next) {
		enum local_verdict verdict = local_serve(f, c);

		if (verdict == LOCAL_UNDECIDED) {
			return;
		}
		next = TAILQ_NEXT(c, link);
		finish(f, c, verdict == LOCAL_DONE ? 0 : EAGAIN);
	}
}

static bool has_losses(const struct lock_file *f)
{
	const struct holder *h = LIST_FIRST(&f->holders);

	while (h != nullptr && !holder_has_loss(h)) {
		h = LIST_NEXT(h, link);
	}
	return h != nullptr;
}

/* Return true if a test has left the queue instead, so that another command is first. */
static bool propose_next(struct lock_file *f)
{
	struct locker *l = f->locker;
	struct lock_command *c;
	struct fs_lock local;

	if (TAILQ_EMPTY(&f->queue) || f->proposed != nullptr || f->has_failed) {
		return false;
	}
	/* This may put a command in front of the queue. */
	f->session = reclaim_settled_session(l);
	c = TAILQ_FIRST(&f->queue);
	/* A shared lock may be a downgrade, which lets others in as well. */
	if (c->kind != COMMAND_TEST && c->lock.type != FS_EXCLUSIVE &&
	    holder_may_hold(c->holder) &&
	    l->config.holds_back(l->config.context, c->began_ms)) {
		return false;
	}
	if (f->session == 0 || l->parked_count > 0 ||
	    (l->processes.loss_count > 0 && l->new_count > 0 &&
	     has_losses(f))) {
		return false; /* reclaims and waiting changes go first (locker.h, LC8 and LC10) */
	}
	if (c->kind == COMMAND_TEST && !find_obstacles(f, c).must_defeat) {
		move(c, &f->lingering); /* it has only waited for its turn */
		return true;
	}
	f->proposed = c;
	f->is_publishing = local_next_to_publish(f, c, &local);
	if (f->is_publishing) {
		encode_lock((struct fs_op){.kind = FS_OP_LOCK,
					   .ino = f->ino,
					   .fence = local.session},
			    &local, &f->operation);
	} else if (c->lock.flags & FS_LOCK_RUN) {
		encode_end_of_run(f, c, &f->operation);
	} else {
		encode(f, c, &f->operation);
	}
	l->users++;
	STAILQ_INSERT_TAIL(&l->proposing, f, proposing_link);
	return false;
}

static void applied(struct lock_file *f, struct lock_command *c,
		    const struct fs_result *result)
{
	holders_update(f, c, result);
	c->lock.session = result->session;
	c->may_be_stored = true;
	if (c->kind != COMMAND_ACQUIRE) {
		finish(f, c, c->kind == COMMAND_WITHDRAW ? EINTR : 0);
	} else if (c->call == nullptr) {
		c->kind = COMMAND_WITHDRAW;
	} else if (result->waits ||
		   !kv_session_is_confirmed(f->locker->config.kv,
					    result->session) ||
		   is_delayed(c)) {
		c->has_waited = c->has_waited || result->waits;
		f->has_changed = true; /* its grant may be applied already */
		move(c, &f->waiting);
	} else {
		grant(f, c);
	}
}

static void fail_proposal(struct lock_file *f, struct lock_command *c,
			  int status)
{
	f->has_failed = true;
	c->may_be_stored = c->may_be_stored || status == STATUS_UNKNOWN;
	if (!c->has_waited) {
		give_up(f, c,
			status == STATUS_FULL ? ENOLCK : errmap_status(status));
	}
}

void command_done(struct lock_file *f, int status, struct bytes encoded)
{
	struct lock_command *c = f->proposed;
	struct fs_result result;

	/* Calls on a file are served in order (locker.h, LC1). */
	CHECK(c != nullptr && c == TAILQ_FIRST(&f->queue));
	f->proposed = nullptr;
	if (status == 0 && fs_result_decode(encoded, &result) != 0) {
		status = STATUS_UNKNOWN;
	}
	if (status == STATUS_SESSION_ENDED) {
		f->has_failed = true; /* it is proposed again */
	} else if (status != 0) {
		fail_proposal(f, c, status);
	} else if (f->is_publishing &&
		   (result.error == 0 || result.error == EIO)) {
		f->has_failed = result.error != 0; /* that lock is lost */
	} else if (result.error == EAGAIN && c->call != nullptr) {
		c->refusals++;
		c->refused_ms = clock_ms();
		move(c, &f->lingering);
	} else if (result.error != 0 ||
		   (c->kind == COMMAND_TEST && c->call == nullptr)) {
		finish(f, c, result.error);
	} else if (c->kind == COMMAND_TEST) {
		move(c, &f->lingering); /* a lock may have come back first */
	} else {
		applied(f, c, &result);
	}
}

/* --- Lingering ------------------------------------------------------------ */

/* The kernel sends RELEASE after close(2) has returned. So a program that
 * closes a file and locks it again may meet its own old lock. */
static bool may_be_released(const struct lock_file *f,
			    const struct lock_command *c,
			    const struct fs_lock *blocker, uint64_t now_ms)
{
	if (blocker->session == c->lock.session) {
		return holders_is_closing(f, blocker->handle, now_ms);
	}
	if (c->call->expects_release) {
		return true;
	}
	return (blocker->flags & FS_LOCK_FLOCK) &&
	       now_ms < c->refused_ms + REMOTE_RELEASE_MS;
}

/* As flock(2) says, a conversion removes the old lock even if the new one is refused. The
 * tree does that only for a request that waits. But while another call of the same open
 * file is in progress, an unlock could take away what that call gets. */
static bool is_refused_upgrade(const struct lock_command *c,
			       const struct fs_lock *blocker)
{
	return c->holder->is_flock && c->lock.type == FS_EXCLUSIVE &&
	       blocker->type != FS_UNLOCKED && c->holder->fence != 0 &&
	       c->holder->fence == c->lock.session && c->holder->commands == 1;
}

static void linger(struct lock_file *f, struct lock_command *c, uint64_t now_ms)
{
	struct obstacles found = find_obstacles(f, c);
	struct fs_lock blocker = found.blocker;

	if (blocker.type != FS_UNLOCKED && c->refusals < REFUSALS_MAX &&
	    now_ms < c->began_ms + INTERRUPT_MS &&
	    may_be_released(f, c, &blocker, now_ms)) {
		return;
	}
	if (c->kind == COMMAND_TEST) {
		/* The range is not free while a lock may come back (LC15). */
		if (blocker.type == FS_UNLOCKED && found.error == 0 &&
		    (found.must_defeat || reclaim_is_due(f))) {
			move(c, &f->queue);
			return;
		}
		if (blocker.session != c->lock.session) {
			/* On this node the pid would name another process. */
			blocker.pid = 0;
		}
		c->call->lock = blocker;
		finish(f, c, found.error);
	} else if (blocker.type == FS_UNLOCKED && c->refusals < REFUSALS_MAX) {
		move(c, &f->queue);
	} else if (is_refused_upgrade(c, &blocker)) {
		c->kind = COMMAND_UNLOCK;
		c->lock.type = FS_UNLOCKED;
		c->freed_ms = now_ms;
		move(c, &f->queue);
	} else {
		c->call->is_refused_remotely =
			blocker.type != FS_UNLOCKED &&
			blocker.session != c->lock.session;
		finish(f, c, EAGAIN);
	}
}

/* --- Waiting -------------------------------------------------------------- */

struct ticket {
	uint64_t session;
	uint64_t number;
};

static int by_ticket(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct ticket));
}

static void add_ticket(void *context, uint64_t, const struct fs_lock *lock,
		       bool)
{
	struct ticket ticket = {lock->session, lock->ticket};

	buffer_append(context, &ticket, sizeof ticket);
}

/* A request that the state no longer lists was granted, unless its session has
 * ended. The session is read after the list, so it was open when that was read.
 * This needs no history, and so it also works after a snapshot. */
static void find_granted(struct lock_file *f)
{
	struct kv *kv = f->locker->config.kv;
	struct lock_command *c = TAILQ_FIRST(&f->waiting);
	CLEANUP(buffer_deinit) struct buffer tickets = {};
	bool has_delayed = false;
	size_t count;

	(void)buffer_reserve(&tickets, sizeof(struct ticket)); /* for qsort() */
	f->has_changed =
		fs_lock_waits(kv_newest(kv), f->ino, add_ticket, &tickets) != 0;
	count = tickets.size / sizeof(struct ticket);
	qsort(tickets.data, count, sizeof(struct ticket), by_ticket);
	for (struct lock_command *next; c != nullptr && !f->has_changed;
	     c = next) {
		struct ticket own = {c->lock.session, c->lock.ticket};

		next = TAILQ_NEXT(c, link);
		if (bsearch(&own, tickets.data, count, sizeof own, by_ticket) !=
		    nullptr) {
			continue;
		}
		if (kv_session_has_ended(kv, own.session)) {
			c->call->granted_ms = 0;
			move(c, &f->queue);
		} else if (!kv_session_is_confirmed(kv, own.session)) {
			f->has_changed = true; /* look again at the next tick */
		} else if (is_delayed(c)) {
			has_delayed = true;
		} else {
			grant(f, c);
		}
	}
	f->has_changed = f->has_changed || has_delayed;
}

static void withdraw_if_interrupted(struct lock_file *f, struct lock_command *c,
				    uint64_t now_ms)
{
	if (c->call->interrupted_ms == 0 || is_patient(c)) {
		return;
	}
	if (c->has_waited || c->call->granted_ms == 0) {
		c->kind = COMMAND_WITHDRAW;
		move(c, &f->queue);
	} else if (now_ms >= c->call->interrupted_ms + INTERRUPT_MS) {
		move(c, &f->queue); /* expire() ends it, as any slow call */
	}
}

/* --- All commands of a file ----------------------------------------------- */

static void abort_command(struct lock_file *f, struct lock_command *c, uint64_t)
{
	answer(f, c, ENOTCONN);
	if (c != f->proposed) {
		finish(f, c, 0);
	}
}

/* step() may free its command, or move it to another list. */
static void each(struct lock_file *f, struct command_list *list,
		 void (*step)(struct lock_file *f, struct lock_command *c,
			      uint64_t now_ms))
{
	uint64_t now_ms = clock_ms();
	struct lock_command *next;

	for (struct lock_command *c = TAILQ_FIRST(list); c != nullptr;
	     c = next) {
		next = TAILQ_NEXT(c, link);
		step(f, c, now_ms);
	}
}

void commands_advance(struct lock_file *f)
{
	if (f->locker->is_stopped) {
		each(f, &f->waiting, abort_command);
		each(f, &f->lingering, abort_command);
		each(f, &f->queue, abort_command);
		return;
	}
	each(f, &f->waiting, withdraw_if_interrupted);
	/* The result of a proposal in progress may be older than a grant, and
	 * would then take the fence of the grant away. */
	if (f->has_changed && f->proposed == nullptr &&
	    !TAILQ_EMPTY(&f->waiting)) {
		find_granted(f);
	}
	each(f, &f->lingering, linger);
	each(f, &f->queue, expire);
	serve_locally(f);
	while (propose_next(f)) {
	}
}
