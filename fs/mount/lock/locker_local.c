/* SPDX-License-Identifier: Apache-2.0 */
/* locker_local.c - the locks that are granted without a commit (locker.h, LC11 and
 * LC12). The mutex is held, unless a function takes it.
 *
 * They are bits in the holder of their owner's node lock. So they are recorded,
 * become dormant, come back and are lost with that lock. A command meets them when
 * it is the first of the queue and nothing is proposed. The state then shows all
 * that this node has asked for. */
#include <strings.h>

#include "fs/mount/lock/locker_internal.h"

/* No request of the kernel has such a number. */
constexpr uint64_t PUBLISHED_TICKET = 1ULL << 63;

/* --- Bits ----------------------------------------------------------------- */

static bool covers(const struct fs_lock *lock, uint64_t byte)
{
	return !(lock->flags & FS_LOCK_FLOCK) && lock->first <= byte &&
	       byte <= lock->last;
}

/* Bit 0 is the byte FS_LOCK_LOCAL_FIRST. */
static uint8_t bits_of(const struct fs_lock *lock)
{
	unsigned bits = 0;

	for (unsigned i = 0; i < FS_LOCK_NODE_BYTE - FS_LOCK_LOCAL_FIRST; i++) {
		bits |= covers(lock, FS_LOCK_LOCAL_FIRST + i) ? 1U << i : 0;
	}
	return (uint8_t)bits;
}

static void set_bits(struct local_locks *l, uint8_t bits,
		     enum fs_lock_type type)
{
	l->held =
		type != FS_UNLOCKED ? l->held | bits : l->held & (uint8_t)~bits;
	l->exclusive = type == FS_EXCLUSIVE ? l->exclusive | bits
					    : l->exclusive & (uint8_t)~bits;
}

static bool has_local_locks(const struct lock_file *f, const struct holder *h)
{
	return h->local.held != 0 && h->fence != 0 &&
	       !kv_session_has_ended(f->locker->config.kv, h->fence);
}

static uint8_t bits_in_conflict(const struct holder *h,
				const struct fs_lock *wanted)
{
	if (h->owner == wanted->owner || wanted->type == FS_UNLOCKED) {
		return 0;
	}
	return bits_of(wanted) &
	       (wanted->type == FS_EXCLUSIVE ? h->local.held
					     : h->local.exclusive);
}

/* Make *lock the local lock of h that has the lowest of these bits. */
static void describe(const struct holder *h, uint8_t bits, struct fs_lock *lock)
{
	unsigned first = (unsigned)ffs(bits) - 1, last = first;
	bool is_exclusive = (h->local.exclusive >> first) & 1;
	unsigned alike = is_exclusive ? h->local.exclusive
				      : h->local.held ^ h->local.exclusive;

	while (first > 0 && ((alike >> (first - 1)) & 1)) {
		first--;
	}
	while ((alike >> (last + 1)) & 1) {
		last++;
	}
	lock->type = is_exclusive ? FS_EXCLUSIVE : FS_SHARED;
	lock->flags = FS_LOCK_LOCAL_RANGE;
	lock->first = FS_LOCK_LOCAL_FIRST + first;
	lock->last = FS_LOCK_LOCAL_FIRST + last;
	lock->session = h->fence;
	lock->owner = h->owner;
	lock->handle = h->handle;
	lock->pid = h->pid;
	lock->since_ns = h->local.since_ns;
}

bool local_find_blocker(const struct lock_file *f, const struct fs_lock *wanted,
			struct fs_lock *blocker)
{
	const struct holder *h;

	LIST_FOREACH (h, &f->holders, link) {
		if (bits_in_conflict(h, wanted) != 0 && has_local_locks(f, h)) {
			describe(h, bits_in_conflict(h, wanted), blocker);
			return true;
		}
	}
	return false;
}

/* --- The same bytes in the state ------------------------------------------ */

struct stored {
	const struct holder *holder;
	struct fs_lock node_lock; /* of that holder; FS_UNLOCKED: it has none */
	uint8_t own;		  /* the bits of its owner */
	uint8_t held;		  /* those of all owners */
	uint8_t exclusive;
};

static void add_stored(void *context, uint64_t, const struct fs_lock *lock,
		       bool is_waiting)
{
	struct stored *s = context;

	s->held |= bits_of(lock);
	s->exclusive |=
		is_waiting || lock->type == FS_EXCLUSIVE ? bits_of(lock) : 0;
	if (!is_waiting && lock->session == s->holder->fence &&
	    lock->owner == s->holder->owner) {
		s->own |= bits_of(lock);
		if (fs_lock_is_node_lock(lock) &&
		    lock->handle == s->holder->handle) {
			s->node_lock = *lock;
		}
	}
}

static struct stored stored_of(const struct lock_file *f,
			       const struct holder *h)
{
	struct stored s = {.holder = h};
	int rc = fs_locks_of(kv_newest(f->locker->config.kv), f->ino,
			     add_stored, &s);

	return rc == 0 ? s : (struct stored){};
}

static void add_foreign(void *context, uint64_t ino, const struct fs_lock *lock,
			bool is_waiting)
{
	struct stored *s = context;

	if (lock->session != s->holder->fence) {
		add_stored(context, ino, lock, is_waiting);
	}
}

/* A local grant would not defeat the dormant lock of another session, which could
 * then come back beside it. Such a lock may be held or dormant at any time, so both
 * kinds are read in one view. The node lock of h keeps further ones out. */
static struct local_locks foreign_of(struct lock_file *f,
				     const struct holder *h)
{
	struct kv *kv = f->locker->config.kv;
	struct stored s = {.holder = h};
	struct kv_view *view;

	if (f->knows_foreign) {
		return f->foreign;
	}
	view = kv_view_open(kv);
	f->knows_foreign =
		fs_locks_of(&view->reader, f->ino, add_foreign, &s) == 0 &&
		fs_dormant_locks_of(&view->reader, f->ino, add_foreign, &s) ==
			0;
	kv_view_close(kv, view);
	f->foreign = f->knows_foreign
			     ? (struct local_locks){s.held, s.exclusive, 0}
			     : (struct local_locks){UINT8_MAX, UINT8_MAX, 0};
	return f->foreign;
}

/* --- Commands ------------------------------------------------------------- */

/* A request that waits in the state counts as an exclusive lock, because it can
 * be granted at any time. */
static bool needs_state(struct lock_file *f, const struct lock_command *c)
{
	const struct fs_lock *lock = &c->lock;
	struct local_locks foreign;
	struct stored s;

	if (!(lock->flags & FS_LOCK_LOCAL_RANGE) || c->may_be_stored ||
	    lock->first < FS_LOCK_LOCAL_FIRST ||
	    lock->last >= FS_LOCK_NODE_BYTE ||
	    !kv_session_is_confirmed(f->locker->config.kv, c->holder->fence)) {
		return true;
	}
	s = stored_of(f, c->holder);
	if (s.node_lock.type == FS_UNLOCKED) {
		return true;
	}
	foreign = foreign_of(f, c->holder);
	s.held |= foreign.held;
	s.exclusive |= foreign.exclusive;
	return (bits_of(lock) & (lock->type == FS_EXCLUSIVE ? s.held
				 : lock->type == FS_SHARED ? s.own | s.exclusive
							   : s.own)) != 0;
}

enum local_verdict local_serve(struct lock_file *f, struct lock_command *c)
{
	struct fs_lock blocker;
	struct holder *h;

	if (c->kind == COMMAND_UNLOCK) {
		h = holders_of_owner(f, &c->lock);
		for (; h != nullptr; h = LIST_NEXT(h, owner_link)) {
			if (h->local.held != 0) {
				set_bits(&h->local, bits_of(&c->lock),
					 FS_UNLOCKED);
				holder_save(f, h); /* before c's record goes */
			}
		}
		return needs_state(f, c) ? LOCAL_UNDECIDED : LOCAL_DONE;
	}
	if (c->kind != COMMAND_ACQUIRE || needs_state(f, c)) {
		return LOCAL_UNDECIDED;
	}
	if (local_find_blocker(f, &c->lock, &blocker)) {
		return c->may_wait || holders_is_closing(f, blocker.handle,
							 clock_ms())
			       ? LOCAL_UNDECIDED
			       : LOCAL_REFUSED;
	}
	set_bits(&c->holder->local, bits_of(&c->lock), c->lock.type);
	c->holder->local.since_ns = clock_wall_ns();
	c->call->is_local = f->may_have_local = true;
	return LOCAL_DONE;
}

/* Return the local locks of h that the state must know to judge this request. */
static uint8_t bits_concerned(const struct holder *h,
			      const struct fs_lock *lock)
{
	if (h->owner != lock->owner) {
		return bits_in_conflict(h, lock);
	}
	return covers(lock, FS_LOCK_NODE_BYTE) ? h->local.held
					       : h->local.held & bits_of(lock);
}

bool local_next_to_publish(struct lock_file *f, const struct lock_command *c,
			   struct fs_lock *lock)
{
	struct holder *h;

	if (!f->may_have_local ||
	    (c->kind != COMMAND_ACQUIRE && c->kind != COMMAND_UNLOCK)) {
		return false;
	}
	LIST_FOREACH (h, &f->holders, link) {
		struct stored s;

		if (!has_local_locks(f, h) ||
		    bits_concerned(h, &c->lock) == 0) {
			continue;
		}
		s = stored_of(f, h);
		set_bits(&h->local, s.own,
			 FS_UNLOCKED); /* they are published */
		holder_touch(f, h);
		if (bits_concerned(h, &c->lock) != 0) {
			*lock = s.node_lock;
			describe(h, bits_concerned(h, &c->lock), lock);
			lock->has_account = false; /* a request has neither */
			lock->clock_ns = 0;
			lock->ticket =
				PUBLISHED_TICKET | ++f->locker->last_ticket;
			return true;
		}
	}
	return false;
}

void locker_list_local(struct locker *l, uint64_t ino,
		       const struct fs_lock *node_lock, fs_lock_visit visit,
		       void *context)
{
	struct fs_lock lock = *node_lock;
	const struct lock_file *f;
	const struct holder *h;

	pthread_mutex_lock(&l->mutex);
	f = lock_file_find(l, ino);
	h = f != nullptr ? LIST_FIRST(&f->holders) : nullptr;
	while (h != nullptr &&
	       (h->fence != node_lock->session ||
		h->owner != node_lock->owner || h->local.held == 0)) {
		h = LIST_NEXT(h, link);
	}
	for (uint8_t left = h != nullptr ? h->local.held : 0; left != 0;
	     left ^= bits_of(&lock)) {
		describe(h, left, &lock);
		visit(context, ino, &lock, false);
	}
	pthread_mutex_unlock(&l->mutex);
}
