/* SPDX-License-Identifier: Apache-2.0 */
/* locker_reclaim.c - brings dormant locks back in a new session, or finds them
 * lost (locker.h, LC8 and LC13). The mutex is held, unless a function takes it.
 *
 * The lock of a holder is dormant if its fence is an earlier session and it is
 * not lost. A session is settled once no lock is dormant in it.
 *
 * Each attempt begins by reading where the state has the locks of a process, and
 * which of them are defeated (fs/tree/lock/claim.h). So an attempt can be repeated
 * after any outcome, even by a daemon that does not know the outcome. */
#include <stdlib.h>
#include <sys/param.h>
#include <xxhash.h>

#include "base/mem.h"
#include "fs/mount/lock/locker_internal.h"
#include "fs/tree/lock/claim.h"

struct claimant {
	struct lock_file *file;
	struct holder *holder;
};

/* The FS_OP_RECLAIM of one process. Each holder counts it as a command. */
struct reclaim {
	struct locker *locker;
	uint64_t session;
	struct buffer operation;
	uint64_t hash; /* of the operation */
	STAILQ_ENTRY(reclaim) link;
	size_t count;
	struct claimant claimants[];
};

/* --- The result ----------------------------------------------------------- */

/* A holder may have been unlocked or lost since it was claimed. */
static void come_back(struct claimant c, uint64_t session)
{
	struct holder *h = c.holder;

	h->refused_hash = 0;
	if (holder_is_lost(h)) {
		holder_free_locks(c.file, h);
	} else if (h->fence != 0) {
		holder_step(h, HOLDER_ON_RETURNED, session);
		c.file->may_be_nameless = true;
	}
	holder_save(c.file, h);
}

static void on_done(void *context, int status, struct bytes encoded)
{
	struct reclaim *r = context;
	struct locker *l = r->locker;
	struct fs_result result;
	bool is_known = status == 0 && fs_result_decode(encoded, &result) == 0;

	pthread_mutex_lock(&l->mutex);
	for (size_t i = 0; i < r->count; i++) {
		struct holder *h = r->claimants[i].holder;

		if (holder_is_lost(h) || (is_known && result.error == 0)) {
			come_back(r->claimants[i], r->session);
		} else if (is_known) {
			h->refused_hash = r->hash;
		}
	}
	for (size_t i = 0; i < r->count; i++) {
		r->claimants[i].holder->commands--;
		holder_touch(r->claimants[i].file, r->claimants[i].holder);
		lock_file_advance(r->claimants[i].file);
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

	while ((r = STAILQ_FIRST(reclaims)) != nullptr) {
		struct kv *kv = r->locker->config.kv;
		struct buffer operation = r->operation;

		STAILQ_REMOVE_HEAD(reclaims, link);
		if (takeover_state_is_frozen(
			    r->locker->config.takeover_state)) {
			/* The next daemon may not know what judge() found. */
			on_done(r, STATUS_ENDED, bytes_of("", 0));
		} else {
			(void)kv_enqueue_in(kv, r->session,
					    buffer_bytes(&operation),
					    KV_NO_DEADLINE, on_done, r,
					    nullptr);
			kv_wake(kv);
		}
		buffer_deinit(&operation);
	}
}

/* --- One holder ----------------------------------------------------------- */

/* The dormant locks of one process. */
struct attempt {
	struct locker *locker;
	uint64_t session;
	const struct claimant *claimants;
	size_t count;
	uint64_t source; /* the ended session that has the locks */
	struct buffer data;
};

static struct fs_lock owner_of(const struct holder *h)
{
	return (struct fs_lock){.type = FS_EXCLUSIVE,
				.flags = h->is_flock ? FS_LOCK_FLOCK : 0,
				.last = FS_LOCK_END,
				.session = h->fence,
				.owner = h->owner,
				.handle = h->handle};
}

static bool has_any(const struct lock_list *list,
		    bool (*is)(const struct fs_lock *lock))
{
	for (size_t i = 0; i < list->count; i++) {
		if (is(&list->at[i])) {
			return true;
		}
	}
	return false;
}

static bool is_armed(const struct fs_lock *lock)
{
	return (lock->flags & FS_LOCK_RUN) != 0;
}

/* The state has forgotten what h held, so it may have been anything. */
static void lose_unknown_locks(struct claim *claim, const struct holder *h)
{
	struct fs_lock all = owner_of(h);

	all.session = 0;
	lock_list_add(&claim->lost, all);
}

/* Local locks depend on their node lock (locker.h, LC11). */
static void lose_local_locks(struct claim *claim, const struct holder *h)
{
	struct fs_lock lock = owner_of(h);

	lock.session = 0;
	for (unsigned i = 0; h->local.held >> i != 0; i++) {
		if ((h->local.held >> i) & 1) {
			lock.first = lock.last = FS_LOCK_LOCAL_FIRST + i;
			lock_list_add(&claim->lost, lock);
		}
	}
}

/* The process was never told that c was granted, so it has lost nothing with that
 * grant. But a part of it may come back, and the state would take that part for
 * the whole when c is proposed again. */
static void take_back_grant(struct lock_file *f, struct lock_command *c,
			    struct claim *claim)
{
	if (claim_withdraw(claim, c->lock.ticket) &&
	    c->kind == COMMAND_ACQUIRE) {
		command_withdraw_first(f, c);
	}
}

/* Return whether c frees a lost lock. */
static bool frees_loss(struct lock_file *f, struct lock_command *c,
		       struct claim *claim)
{
	switch (c->kind) {
	case COMMAND_UNLOCK:
		return claim_unlock(claim, &c->lock);
	case COMMAND_RELEASE:
		return claim_release(claim, c->lock.handle);
	case COMMAND_ACQUIRE:
		take_back_grant(f, c, claim);
		if (c->call == nullptr || c->lock.type != FS_SHARED ||
		    !claim_downgrade(claim, &c->lock)) {
			return false;
		}
		c->frees_loss = c->holder->must_downgrade = true;
		holder_save(f, c->holder);
		return true;
	default:
		return false;
	}
}

/* Remove from the claim what the commands of the file free. Return when the last
 * lost lock was freed; 0: none was. */
static uint64_t subtract_commands(struct lock_file *f, struct claim *claim)
{
	struct lock_command *c;
	uint64_t freed_ms = 0;

	TAILQ_FOREACH (c, &f->queue, link) {
		if (c->kind == COMMAND_WITHDRAW) {
			take_back_grant(f, c, claim);
		}
	}
	TAILQ_FOREACH (c, &f->waiting, link) {
		take_back_grant(f, c, claim);
	}
	TAILQ_FOREACH (c, &f->queue, link) {
		if (claim->lost.count > 0 && frees_loss(f, c, claim)) {
			freed_ms = MAX(freed_ms, c->freed_ms);
		}
	}
	return freed_ms;
}

/* Return false if the holder still relies on a lost lock. Otherwise only the changes
 * that precede the unlock are fenced (locker.h, LC13). The end of a run has to name
 * the session of its lock, so the holder of an armed lock keeps its fence. */
static bool judge(struct claimant c, struct claim *claim)
{
	bool lacks_node_lock = has_any(&claim->lost, fs_lock_is_node_lock) &&
			       !has_any(&claim->intact, fs_lock_is_node_lock);
	bool was_armed = has_any(&claim->lost, is_armed);
	struct holder *h = c.holder;
	uint64_t freed_ms;

	if (claim->lost.count == 0) {
		return true;
	}
	if (lacks_node_lock) {
		lose_local_locks(claim, h);
	}
	freed_ms = subtract_commands(c.file, claim);
	if (claim->lost.count > 0) {
		return false;
	}
	if (lacks_node_lock) {
		h->local = (struct local_locks){};
	}
	freed_ms = MAX(h->freed_ms, freed_ms);
	if (was_armed) {
		holder_step(h, HOLDER_ON_DEFEATED, 0);
	}
	holder_set_freed(h, freed_ms);
	holder_touch(c.file, h);
	holder_announce_loss(c.file->locker, h);
	return true;
}

/* --- One process ---------------------------------------------------------- */

static void begin_claim(const struct attempt *a, struct claimant c,
			struct claim *claim)
{
	struct fs_lock owner = owner_of(c.holder);

	claim_init(claim, c.file->claimed, &owner, a->source);
}

static bool is_exclusive(const struct fs_lock *lock)
{
	return lock->type == FS_EXCLUSIVE;
}

/* Do these locks come back only if the file still has a name? See locker.h, LC14. */
static bool needs_name(struct claimant c, const struct claim *claim)
{
	return !c.file->needs_no_name &&
	       (!c.holder->is_read_only ||
		has_any(&claim->intact, is_exclusive) ||
		has_any(&claim->lost, is_exclusive));
}

/* Name the locks of c in the operation, if any can come back. Return false if c
 * relies on one that cannot. */
static bool add_claimant(struct attempt *a, struct claimant c)
{
	const struct claim_file *file = c.file->claimed;
	CLEANUP(claim_deinit) struct claim claim = {};
	bool is_nameless;
	bool needs_waiver;

	begin_claim(a, c, &claim);
	is_nameless = !file->has_name && !needs_name(c, &claim);
	needs_waiver = claim.lost.count > 0 || is_nameless;
	if (!file->has_name && !is_nameless) {
		claim_lose_all(&claim);
	}
	if (claim.intact.count > 0) {
		fs_reclaim_add(&a->data, c.file->ino, c.holder->owner,
			       c.holder->is_flock);
	}
	if (claim.intact.count > 0 && needs_waiver) {
		fs_reclaim_waive(&a->data, c.file->ino, is_nameless,
				 claim_file_defeats(file, a->source));
	}
	return judge(c, &claim);
}

/* Nothing comes back, but what the process has freed still does not fence it. An
 * earlier attempt may have brought some locks back. */
static void lose_process(const struct attempt *a, bool is_known)
{
	bool is_logged = false;

	for (size_t i = 0; i < a->count; i++) {
		struct claimant c = a->claimants[i];
		bool may_be_back = c.holder->state == HOLDER_CLAIMED ||
				   holder_is_lost(c.holder);
		struct claim claim = {};

		if (is_known) {
			begin_claim(a, c, &claim);
			claim_lose_all(&claim);
		} else {
			lose_unknown_locks(&claim, c.holder);
		}
		if (judge(c, &claim)) {
			come_back(c, a->session);
		} else {
			holder_lose(c.file, c.holder);
			if (may_be_back) {
				holder_free_locks(c.file, c.holder);
			}
			if (!is_logged) {
				loss_log(c.file, c.holder);
			}
			is_logged = true;
		}
		claim_deinit(&claim);
	}
}

/* Return false if the state has refused this very operation. */
static bool propose(const struct attempt *a)
{
	struct reclaim *r =
		mem_zalloc(sizeof *r + a->count * sizeof *a->claimants);
	struct locker *l = a->locker;

	fs_op_encode(&(struct fs_op){.kind = FS_OP_RECLAIM,
				     .kept_session = a->source,
				     .data = buffer_bytes(&a->data)},
		     &r->operation);
	r->hash = XXH3_64bits(r->operation.data, r->operation.size) | 1;
	if (r->hash == a->claimants[0].holder->refused_hash) {
		buffer_deinit(&r->operation);
		mem_free(r);
		return false;
	}
	r->locker = l;
	r->session = a->session;
	for (r->count = 0; r->count < a->count; r->count++) {
		struct claimant c = a->claimants[r->count];

		r->claimants[r->count] = c;
		c.holder->commands++;
		holder_step(c.holder, HOLDER_ON_CLAIMED, 0);
		holder_save(c.file, c.holder);
	}
	l->reclaim_count++;
	l->users++;
	STAILQ_INSERT_TAIL(&l->reclaiming, r, link);
	return true;
}

/* Set a->source. Return false if the state cannot tell what the process has held. */
static bool find_source(struct attempt *a)
{
	for (size_t i = 0; i < a->count; i++) {
		const struct claim_file *file = a->claimants[i].file->claimed;
		struct fs_lock owner = owner_of(a->claimants[i].holder);

		if (file == nullptr ||
		    kv_session_find_kept(file->r, owner.session, a->session) !=
			    0) {
			return false;
		}
		a->source = MAX(a->source, claim_last_session(file, &owner));
	}
	return true;
}

static void claim_for_process(struct attempt *a)
{
	bool is_known = find_source(a);
	bool may_go_on = is_known;

	for (size_t i = 0; i < a->count && may_go_on; i++) {
		may_go_on = add_claimant(a, a->claimants[i]);
	}
	if (may_go_on && a->data.size == 0) {
		for (size_t i = 0; i < a->count; i++) {
			come_back(a->claimants[i], a->session);
		}
	} else if (!may_go_on || a->data.size > LIMIT_WRITE_BYTES ||
		   !propose(a)) {
		lose_process(a, is_known);
	}
	buffer_deinit(&a->data);
}

/* --- All processes -------------------------------------------------------- */

bool reclaim_is_due(const struct lock_file *f)
{
	uint64_t session = kv_session_in_use(f->locker->config.kv);
	const struct holder *h = LIST_FIRST(&f->holders);

	while (h != nullptr && !holder_is_dormant(h, session)) {
		h = LIST_NEXT(h, link);
	}
	return h != nullptr;
}

static int by_process(const void *a, const void *b)
{
	const struct holder *x = ((const struct claimant *)a)->holder;
	const struct holder *y = ((const struct claimant *)b)->holder;

	if (x->pid != y->pid) {
		return x->pid < y->pid ? -1 : 1;
	}
	return (x->handle > y->handle) - (x->handle < y->handle);
}

/* Return the holders of dormant locks, sorted by process; mem_free() the result. */
static struct claimant *list_claimants(struct locker *l, uint64_t session,
				       size_t *count)
{
	struct claimant *all = nullptr;
	size_t capacity = 0;
	struct holder *h;

	*count = 0;
	for (struct lock_file *f = l->files; f != nullptr; f = f->hh.next) {
		LIST_FOREACH (h, &f->holders, link) {
			if (holder_is_dormant(h, session) &&
			    !holder_has_borrowed(h)) {
				all = mem_grow(all, &capacity, *count + 1,
					       sizeof *all);
				all[(*count)++] = (struct claimant){f, h};
			}
		}
	}
	if (*count > 0) {
		qsort(all, *count, sizeof *all, by_process);
	}
	return all;
}

static void forget_file(struct lock_file *f)
{
	if (f->claimed != nullptr) {
		claim_file_deinit(f->claimed);
		mem_free(f->claimed);
		f->claimed = nullptr;
	}
}

static void read_file(struct lock_file *f, struct kv_reader *r,
		      uint64_t session)
{
	if (f->claimed == nullptr) {
		f->claimed = mem_zalloc(sizeof *f->claimed);
		if (claim_file_get(r, f->ino, session, f->claimed) != 0) {
			forget_file(f);
		}
	}
}

/* The end of a session is in the state before this node is told of it. Such a state cannot
 * tell which kept sessions are this node's, so return false and wait for the next session. */
static bool claim_each(struct locker *l, uint64_t session,
		       const struct claimant *all, size_t count)
{
	struct kv_view *view = kv_view_open(l->config.kv);

	if (kv_session_find_live(&view->reader, session) == STATUS_NOT_FOUND) {
		kv_view_close(l->config.kv, view);
		return false;
	}
	for (size_t i = 0; i < count; i++) {
		read_file(all[i].file, &view->reader, session);
	}
	for (size_t first = 0, end = 1; first < count; end++) {
		if (end == count ||
		    all[end].holder->pid != all[first].holder->pid) {
			claim_for_process(
				&(struct attempt){.locker = l,
						  .session = session,
						  .claimants = all + first,
						  .count = end - first});
			first = end;
		}
	}
	for (size_t i = 0; i < count; i++) {
		forget_file(all[i].file);
		lock_file_want_tick(all[i].file);
	}
	kv_view_close(l->config.kv, view);
	return true;
}

/* Does the process have a lock in this session, and none that is lost? */
static bool is_back(const struct lock_process *p, uint64_t session)
{
	const struct holder *h;
	bool has_lock = false;

	LIST_FOREACH (h, &p->holders, process_link) {
		if (holder_has_borrowed(h)) {
			continue;
		}
		if (holder_is_lost(h) && !h->is_released) {
			return false;
		}
		has_lock =
			has_lock || (h->fence == session && h->freed_ms == 0);
	}
	return has_lock;
}

/* A fence without a lock of its own follows the locks of its process, because
 * nothing else would show its loss. One from before the last settled session
 * stems from a lock that was lost earlier. */
static void settle_fences(struct locker *l, uint64_t session)
{
	struct holder *h;

	for (struct lock_file *f = l->files; f != nullptr; f = f->hh.next) {
		LIST_FOREACH (h, &f->holders, link) {
			if (!holder_is_dormant(h, session)) {
				continue;
			}
			if (l->kept_session != 0 &&
			    h->fence >= l->kept_session &&
			    is_back(h->process, session)) {
				come_back((struct claimant){f, h}, session);
			} else {
				holder_lose(f, h);
			}
		}
	}
}

/* Return whether no lock is dormant any more. Until a proposal of an ended session
 * is answered, its command does not tell what the state has seen, and its change is
 * not parked, so an unlock could overtake it. */
static bool claim_all(struct locker *l, uint64_t session)
{
	size_t count;
	struct claimant *all = list_claimants(l, session, &count);
	bool is_ready =
		!l->is_resuming && (count == 0 || !changes_lag(l, session));

	for (size_t i = 0; i < count; i++) {
		is_ready = is_ready && all[i].file->proposed == nullptr;
	}
	is_ready =
		is_ready && (count == 0 || claim_each(l, session, all, count));
	if (!is_ready) {
		locker_want_tick(l);
	}
	mem_free(all);
	return is_ready && l->reclaim_count == 0;
}

/* Have the state keep this node's ended sessions from `first` on. */
static void keep_sessions(struct locker *l, uint64_t first)
{
	if (l->config.takeover_state != nullptr &&
	    !takeover_state_is_frozen(l->config.takeover_state)) {
		takeover_state_head(l->config.takeover_state)->kept_session =
			first;
	}
	l->kept_session = first;
	kv_keep_sessions(l->config.kv, first);
}

uint64_t reclaim_settled_session(struct locker *l)
{
	uint64_t session = kv_session_in_use(l->config.kv);

	if (takeover_state_is_frozen(l->config.takeover_state)) {
		return 0; /* the next daemon would not learn what is proposed */
	}
	if (session != 0 && session != l->settled_session &&
	    l->reclaim_count == 0 && !l->is_stopped && claim_all(l, session)) {
		settle_fences(l, session);
		l->settled_session = session;
		keep_sessions(l, changes_first_session(l, session));
	}
	return session == l->settled_session ? session : 0;
}

uint64_t locker_sound_session(struct locker *l)
{
	uint64_t session;

	pthread_mutex_lock(&l->mutex);
	session = reclaim_settled_session(l);
	session = l->processes.loss_count == 0 ? session : 0;
	locker_unlock_and_act(l);
	return session;
}
