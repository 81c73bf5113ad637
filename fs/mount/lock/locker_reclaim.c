/* SPDX-License-Identifier: Apache-2.0 */
/* locker_reclaim.c - brings dormant locks back in a new session, or finds them
 * lost (locker.h, LC8 and LC9). The mutex is held, unless a function takes it.
 *
 * The lock of a holder is dormant if its fence is an earlier session and it is
 * not lost. A session is settled once no lock is dormant in it. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/log_limit.h"
#include "base/mem.h"
#include "fs/mount/lock/locker_internal.h"

/* The first entry of a log is a configuration, so no session has this id. */
enum { ENDED_SESSION = 1 };

struct claim {
	struct lock_file *file;
	struct holder *holder;
	uint64_t group; /* group_of() */
};

/* The FS_OP_RECLAIM of one process. Each holder counts it as a command. */
struct reclaim {
	struct locker *locker;
	uint64_t session;
	struct buffer operation;
	STAILQ_ENTRY(reclaim) link;
	size_t count;
	struct claim claims[];
};

/* --- Losses --------------------------------------------------------------- */

void holder_set_lost(struct locker *l, struct holder *h, bool is_lost)
{
	l->lost_count = l->lost_count + is_lost - h->is_lost;
	h->is_lost = is_lost;
	if (is_lost && l->is_hard && l->config.lost != NULL && !l->is_stopped &&
	    h->released_ms == 0 && !holder_is_only_fenced(h)) {
		l->config.lost(l->config.context, h->pid);
	}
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

static void log_loss(const struct claim *c)
{
	static struct log_limit limit;

	log_limit_warn(&limit, clock_ms(),
		       "a program has lost its locks, and its changes fail "
		       "with EIO until it closes the locked files: pid=%" PRIu32
		       " inode=%" PRIu64,
		       c->holder->pid, c->file->ino);
}

void reclaim_lose_dormant(struct locker *l)
{
	uint64_t session = kv_session_in_use(l->config.kv);
	struct holder *h;

	for (struct lock_file *f = l->files; f != NULL; f = f->hh.next) {
		LIST_FOREACH (h, &f->holders, link) {
			if (h->fence != 0 && h->fence != session) {
				holder_set_lost(l, h, true);
				holder_save(f, h);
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
			if (h->fence != 0 && !h->is_lost) {
				h->fence = ENDED_SESSION;
				holder_set_lost(l, h, true);
				holder_free_locks(f, h);
				log_loss(&(struct claim){f, h, 0});
			}
		}
		lock_file_advance(f);
	}
	locker_unlock_and_act(l);
}

uint64_t locker_sound_session(struct locker *l)
{
	uint64_t session;

	pthread_mutex_lock(&l->mutex);
	session = reclaim_settled_session(l);
	session = l->lost_count == 0 ? session : 0;
	locker_unlock_and_act(l);
	return session;
}

bool locker_has_losses(struct locker *l)
{
	bool has;

	pthread_mutex_lock(&l->mutex);
	has = l->lost_count > 0;
	pthread_mutex_unlock(&l->mutex);
	return has;
}

bool locker_has_lost(struct locker *l, uint64_t ino, uint64_t handle)
{
	const struct lock_file *f;
	const struct holder *h;

	pthread_mutex_lock(&l->mutex);
	f = lock_file_find(l, ino);
	h = f != NULL ? LIST_FIRST(&f->holders) : NULL;
	while (h != NULL && !(h->is_lost && h->handle == handle)) {
		h = LIST_NEXT(h, link);
	}
	pthread_mutex_unlock(&l->mutex);
	return h != NULL;
}

bool locker_handle_has_lost(struct locker *l, uint64_t ino, uint64_t handle,
			    uint64_t since_ms)
{
	(void)since_ms;
	return locker_has_lost(l, ino, handle);
}

bool locker_process_has_lost(struct locker *l, uint32_t pid, uint64_t since_ms)
{
	const struct holder *h;
	bool has_lost = false;

	pthread_mutex_lock(&l->mutex);
	for (const struct lock_file *f = l->lost_count > 0 ? l->files : NULL;
	     f != NULL && !has_lost; f = f->hh.next) {
		LIST_FOREACH (h, &f->holders, link) {
			has_lost = has_lost || (h->is_lost && h->pid == pid &&
						!holder_is_only_fenced(h) &&
						(h->released_ms == 0 ||
						 h->released_ms > since_ms));
		}
	}
	pthread_mutex_unlock(&l->mutex);
	return has_lost;
}

/* --- The result ----------------------------------------------------------- */

enum verdict { UNDECIDED, BACK, LOST, MAY_BE_BACK };

static enum verdict verdict_of(int status, struct bytes encoded)
{
	struct fs_result result;

	if (status != 0) {
		return status == STATUS_UNKNOWN ? MAY_BE_BACK : UNDECIDED;
	}
	if (fs_result_decode(encoded, &result) != 0) {
		return MAY_BE_BACK;
	}
	return result.error == 0 ? BACK : LOST;
}

/* A holder may have been unlocked or lost since it was claimed. */
static void conclude(const struct reclaim *r, const struct claim *c,
		     enum verdict verdict)
{
	struct holder *h = c->holder;

	h->is_claimed = false;
	if (h->fence == 0 || verdict == UNDECIDED) {
		return;
	}
	if (verdict == BACK && !h->is_lost) {
		h->fence = r->session;
		return;
	}
	holder_set_lost(r->locker, h, true);
	if (verdict != LOST) {
		holder_free_locks(c->file, h);
	}
}

static void on_done(void *context, int status, struct bytes encoded)
{
	enum verdict verdict = verdict_of(status, encoded);
	struct reclaim *r = context;
	struct locker *l = r->locker;

	pthread_mutex_lock(&l->mutex);
	for (size_t i = 0; i < r->count; i++) {
		conclude(r, &r->claims[i], verdict);
	}
	if (verdict == LOST) {
		log_loss(&r->claims[0]);
	}
	for (size_t i = 0; i < r->count; i++) {
		r->claims[i].holder->commands--;
		lock_file_advance(r->claims[i].file);
	}
	mem_free(r);
	l->reclaim_count--;
	l->users--;
	locker_want_tick(l);
	locker_unlock_and_act(l);
}

void reclaim_propose_all(struct reclaim_queue *reclaims)
{
	struct reclaim *r;

	while ((r = STAILQ_FIRST(reclaims)) != NULL) {
		struct kv *kv = r->locker->config.kv;
		struct buffer operation = r->operation;

		STAILQ_REMOVE_HEAD(reclaims, link);
		if (takeover_state_is_frozen(
			    r->locker->config.takeover_state)) {
			/* The next daemon may not know of it (begin()). */
			on_done(r, STATUS_ENDED, bytes_of("", 0));
		} else {
			(void)kv_enqueue_in(kv, r->session,
					    buffer_bytes(&operation),
					    KV_NO_DEADLINE, on_done, r, NULL);
			kv_wake(kv);
		}
		buffer_deinit(&operation);
	}
}

/* --- Claiming ------------------------------------------------------------- */

/* The claims are those of one process. A fence without a lock of its own
 * cannot come back alone, because nothing would show its loss. */
static bool may_come_back(const struct claim *claims, size_t count)
{
	bool has_lock = false;

	for (size_t i = 0; i < count; i++) {
		const struct holder *h = claims[i].holder;

		if (h->is_lost || h->fence != claims[0].holder->fence) {
			return false;
		}
		has_lock = has_lock || !holder_is_only_fenced(h);
	}
	return has_lock && count <= FS_RECLAIM_OWNERS_MAX;
}

/* Until the result is known, the takeover state lists the holders as lost. The
 * next daemon could not tell in which session their locks are. */
static void begin(struct locker *l, uint64_t session,
		  const struct claim *claims, size_t count)
{
	struct reclaim *r = mem_zalloc(sizeof *r + count * sizeof *claims);
	struct fs_op op = {.kind = FS_OP_RECLAIM,
			   .kept_session = claims[0].holder->fence};
	struct buffer owners = {0};

	r->locker = l;
	r->session = session;
	for (r->count = 0; r->count < count; r->count++) {
		struct claim c = claims[r->count];

		r->claims[r->count] = c;
		c.holder->commands++;
		c.holder->is_claimed = true;
		holder_save(c.file, c.holder);
		fs_reclaim_add(&owners, c.file->ino, c.holder->owner,
			       c.holder->is_flock);
	}
	op.data = buffer_bytes(&owners);
	fs_op_encode(&op, &r->operation);
	buffer_deinit(&owners);
	l->reclaim_count++;
	l->users++;
	STAILQ_INSERT_TAIL(&l->reclaiming, r, link);
}

static void claim_for_process(struct locker *l, uint64_t session,
			      const struct claim *claims, size_t count)
{
	if (l->is_hard && may_come_back(claims, count)) {
		begin(l, session, claims, count);
		return;
	}
	for (size_t i = 0; i < count; i++) {
		holder_set_lost(l, claims[i].holder, true);
		holder_save(claims[i].file, claims[i].holder);
	}
}

/* The locks that a process has closed are claimed apart, for the sake of its
 * earlier changes. So it does not lose the others with them. One owner is never in
 * both groups, because the second reclaim would find nothing. */
static uint64_t group_of(const struct lock_file *f, const struct holder *h)
{
	const struct holder *open = LIST_FIRST(&f->holders);

	if (h->released_ms == 0) {
		return (uint64_t)h->pid << 1;
	}
	while (open != NULL &&
	       (open->owner != h->owner || open->released_ms != 0)) {
		open = LIST_NEXT(open, link);
	}
	return (uint64_t)h->pid << 1 | (open == NULL);
}

static int by_group(const void *a, const void *b)
{
	const struct claim *x = a;
	const struct claim *y = b;

	if (x->group != y->group) {
		return x->group < y->group ? -1 : 1;
	}
	return (x->holder->handle > y->holder->handle) -
	       (x->holder->handle < y->holder->handle);
}

static void claim_all(struct locker *l, uint64_t session)
{
	struct claim *claims = NULL;
	size_t count = 0, capacity = 0;
	struct holder *h;

	for (struct lock_file *f = l->files; f != NULL; f = f->hh.next) {
		LIST_FOREACH (h, &f->holders, link) {
			if (h->fence != 0 && h->fence != session) {
				claims = mem_grow(claims, &capacity, count + 1,
						  sizeof *claims);
				claims[count++] =
					(struct claim){f, h, group_of(f, h)};
			}
		}
	}
	if (count > 0) {
		qsort(claims, count, sizeof *claims, by_group);
	}
	for (size_t first = 0, end = 1; first < count; end++) {
		if (end == count || claims[end].group != claims[first].group) {
			claim_for_process(l, session, claims + first,
					  end - first);
			first = end;
		}
	}
	mem_free(claims);
}

void reclaim_keep_sessions(struct locker *l, uint64_t first)
{
	if (l->config.takeover_state != NULL &&
	    !takeover_state_is_frozen(l->config.takeover_state)) {
		takeover_state_head(l->config.takeover_state)->kept_session =
			first;
	}
	kv_keep_sessions(l->config.kv, first);
}

uint64_t reclaim_settled_session(struct locker *l)
{
	uint64_t session = kv_session_in_use(l->config.kv);

	if (takeover_state_is_frozen(l->config.takeover_state)) {
		return 0; /* the next daemon would not learn what is proposed */
	}
	if (session != 0 && session != l->settled_session &&
	    l->reclaim_count == 0 && !l->is_stopped) {
		claim_all(l, session);
		if (l->reclaim_count == 0) {
			l->settled_session = session;
			reclaim_keep_sessions(l, l->is_hard ? session : 0);
		}
	}
	return session == l->settled_session ? session : 0;
}
