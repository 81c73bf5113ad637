/* SPDX-License-Identifier: Apache-2.0 */
/* map_turns.c - one state machine for each file, which runs on a worker after each event.
 *
 *    WAITING ---- first in the queue ----> HOLDING ---- wanted, or closed ----> YIELDING
 *       ^                                                                          |
 *       '---------------- no page is left, and FS_OP_PASS_TURN is proposed --------'
 *
 * The end of the session also leads to WAITING. No proposal has a callback, because the queue
 * shows its outcome. Timers run only while something is due. */
#include "fs/mount/maps/map_turns.h"

#include <linux/fuse.h>
#include <sys/param.h>
#include <sys/syscall.h>

#include "base/mem.h"
#include "fs/mount/kernel/caller.h"
#include "fs/tree/lock/turn.h"

enum {
	/* A turn lasts at least so long. It is doubled after each turn without a store, so that
	 * nodes which only read spend their time on that, and not on commits. */
	HOLD_MS_MIN = 2,
	HOLD_MS_MAX = 32,
	/* A drop that makes no progress for so long is taken to wait for a READ. */
	STALL_MS_MIN = 4,
	STALL_MS_MAX = 128,
	/* A longer wait would count as an outage (request/overtaken_change.h). */
	CHANGE_WAIT_MS = LIMIT_OUTAGE_MS / 2,
};

constexpr uint64_t ALL_DROPPED = UINT64_MAX;

enum phase { WAITING, HOLDING, YIELDING };
enum when { NOW, SOON, SELDOM, WHENS };

struct alarm {
	struct work work;
	struct turn *turn;
	bool is_set;
};

struct turn {
	struct map_turns *all;
	uint64_t ino;
	enum phase phase;
	struct request_queue waiters;
	struct alarm alarms[WHENS];
	bool has_pages;	 /* since the last drop began */
	bool has_stored; /* at any time */
	uint64_t used_ms;

	/* What the tree has shown last. `session` is the last one that has asked. */
	uint64_t holder, version, session;
	enum fs_op_kind proposed; /* 0: nothing is in flight */
	uint64_t proposed_ms;

	/* MT4: when the wait began, and when it last saw progress. 0: there is no wait. */
	uint64_t began_ms, progress_ms;
	bool is_overdue;

	uint64_t due_ms; /* the end of hold_ms or of stall_ms */
	uint32_t hold_ms, stall_ms;
	bool is_dropping;
	uint64_t drop_offset; /* where the drop goes on */
	uint64_t drop_fills;  /* for handles_dropped() */
	struct drop_waiter drop;
	UT_hash_handle hh;
};

struct map_turns {
	struct mount *mount;
	atomic_bool are_in_use; /* the tree has had a queue */
	pthread_mutex_t lock;	/* for all turns; taken before any other */
	struct turn *by_ino;
	bool is_started;
};

/* What one step knows and decides. */
struct step {
	struct mount *mount;
	uint64_t now_ms;
	uint64_t session;
	struct fs_turn queue;
	bool is_mappable;
	bool drops;
	struct request_queue passed;
};

static void step_run(struct work *work);

static bool is_mappable(struct mount *m, uint64_t ino)
{
	return page_copies_valid_index(m->copies, ino) != 0;
}

static bool is_ending(const struct mount *m)
{
	return m->common.stopping || mount_has_left(&m->common);
}

/* A queue that cannot be read counts as empty. */
static struct fs_turn queue_of(struct mount *m, uint64_t ino, uint64_t session)
{
	struct fs_turn queue;

	(void)!fs_turn_get(kv_newest(m->kv), ino, session, &queue);
	return queue;
}

/* --- With the lock held --------------------------------------------------- */

static struct turn *find(const struct map_turns *all, uint64_t ino)
{
	struct turn *t;

	HASH_FIND(hh, all->by_ino, &ino, sizeof ino, t);
	return t;
}

static struct turn *add(struct map_turns *all, uint64_t ino)
{
	struct turn *t = mem_alloc(sizeof *t);

	*t = (struct turn){.all = all, .ino = ino};
	STAILQ_INIT(&t->waiters);
	for (size_t i = 0; i < WHENS; i++) {
		t->alarms[i] = (struct alarm){{.run = step_run}, .turn = t};
	}
	HASH_ADD(hh, all->by_ino, ino, sizeof t->ino, t);
	return t;
}

static void wake(struct turn *t, enum when when)
{
	static void (*const submit[])(struct workers *, struct work *) = {
		workers_submit, workers_submit_soon, workers_submit_seldom};
	struct mount_common *common = &t->all->mount->common;

	if (!t->alarms[when].is_set) {
		t->alarms[when].is_set = true;
		mount_busy(common);
		submit[when](&common->workers, &t->alarms[when].work);
	}
}

static void propose(struct turn *t, const struct step *s, enum fs_op_kind kind)
{
	CLEANUP(buffer_deinit) struct buffer encoded = {};

	t->proposed = kind;
	t->proposed_ms = s->now_ms;
	t->session = s->session;
	fs_op_encode(&(struct fs_op){.kind = kind, .ino = t->ino}, &encoded);
	(void)kv_enqueue_in(s->mount->kv, s->session, buffer_bytes(&encoded),
			    s->now_ms + s->mount->config.timeout_ms, nullptr,
			    nullptr, nullptr);
	kv_wake(s->mount->kv);
}

static void let_pass(struct turn *t, struct step *s, bool fills, bool changes)
{
	struct request_queue all = STAILQ_HEAD_INITIALIZER(all);
	struct request *r;

	STAILQ_CONCAT(&all, &t->waiters);
	while ((r = STAILQ_FIRST(&all)) != nullptr) {
		bool is_fill = r->opcode == FUSE_READ;
		struct request_queue *to =
			(is_fill ? fills : changes) ? &s->passed : &t->waiters;

		STAILQ_REMOVE_HEAD(&all, queue);
		STAILQ_INSERT_TAIL(to, r, queue);
		t->has_pages |= is_fill && fills;
	}
}

static void observe(struct turn *t, const struct step *s)
{
	struct fs_attr attr = {};

	(void)!fs_getattr(kv_newest(s->mount->kv), t->ino, &attr);
	if (t->holder != s->queue.holder || t->version != attr.version) {
		t->progress_ms = s->now_ms;
	}
	t->holder = s->queue.holder;
	t->version = attr.version;
	if (t->session == 0 && s->queue.has_session) {
		t->session = s->session; /* the last daemon has asked */
		t->has_pages = t->has_stored = true;
	}
	if (s->queue.has_session == (t->proposed == FS_OP_ASK_TURN) ||
	    s->session != t->session ||
	    s->now_ms >= t->proposed_ms + s->mount->config.timeout_ms) {
		t->proposed = 0;
	}
	if (t->holder != s->session || t->holder == 0) {
		t->has_pages |= t->phase == YIELDING;
		t->phase = WAITING;
	}
}

/* --- Waiting --------------------------------------------------------------- */

static bool lacks_leader(const struct step *s)
{
	return kv_deadline(s->mount->kv, UINT64_MAX) <=
	       s->now_ms + s->mount->config.timeout_ms - HARD_WAIT_MS;
}

/* MT4. A program that shares its stores with another node would lose them if it went on. So it
 * waits until the session of a dead holder has ended, and also through an election. */
static void end_long_waits(struct turn *t, struct step *s)
{
	const struct mount_config *config = &s->mount->config;
	bool shares_stores =
		t->has_stored && t->holder != 0 && t->holder != t->session;
	bool has_outage = lacks_leader(s);

	if (t->began_ms == 0) {
		t->began_ms = t->progress_ms = s->now_ms;
	}
	t->is_overdue |=
		t->phase == WAITING &&
		s->now_ms >= t->progress_ms + config->timeout_ms +
				     (shares_stores ? config->session_ms : 0);
	let_pass(t, s, t->is_overdue || (has_outage && !shares_stores),
		 has_outage || s->now_ms >= t->began_ms + CHANGE_WAIT_MS);
	wake(t, SELDOM);
}

/* Pages that were filled without the turn, or have outlived it, need it too. */
static void ask(struct turn *t, const struct step *s)
{
	t->has_pages &= s->is_mappable;
	if (s->queue.has_session || t->proposed != 0 ||
	    (!t->has_pages && STAILQ_EMPTY(&t->waiters))) {
		return;
	}
	if (s->session != 0) {
		propose(t, s, FS_OP_ASK_TURN);
	} else {
		wake(t, SELDOM);
	}
}

/* --- Holding --------------------------------------------------------------- */

/* One instruction can need the pages of two files. Two nodes would swap these for ever if all
 * turns were equally long. */
static void begin_to_hold(struct turn *t, struct step *s)
{
	struct mount *m = s->mount;
	uint64_t fills;

	if (!handles_dropping(&m->handles, t->ino, &fills)) {
		page_copies_dropped(m->copies, t->ino, t->version);
		invalidate_save_valid_index(&m->invalidator, t->ino);
	}
	t->phase = HOLDING;
	t->began_ms = 0;
	t->is_overdue = false;
	t->hold_ms = MIN(MAX(2 * t->hold_ms, HOLD_MS_MIN), HOLD_MS_MAX);
	t->due_ms =
		s->now_ms + t->hold_ms + clock_wall_ns() / 1000 % t->hold_ms;
	let_pass(t, s, true, true);
}

/* A file is often opened again at once. */
static void hold(struct turn *t, const struct step *s)
{
	bool is_wanted = s->queue.count > 1;

	if (!is_wanted && s->is_mappable) {
		return;
	}
	if (s->now_ms < (is_wanted ? t->due_ms : t->used_ms + RELEASE_MS)) {
		wake(t, is_wanted ? SOON : SELDOM);
		return;
	}
	t->phase = YIELDING;
	t->stall_ms = STALL_MS_MIN;
	t->drop_offset = t->is_dropping ? t->drop_offset : ALL_DROPPED;
}

/* --- Yielding -------------------------------------------------------------- */

static void drop_done(struct drop_waiter *w, int)
{
	struct turn *t = CONTAINER_OF(w, struct turn, drop);
	struct map_turns *all = t->all;

	pthread_mutex_lock(&all->lock);
	if (t->drop_offset == ALL_DROPPED) {
		handles_dropped(&all->mount->handles, t->ino, 0, t->drop_fills,
				clock_ms());
	}
	t->is_dropping = false;
	wake(t, NOW);
	pthread_mutex_unlock(&all->lock);
}

/* Return the first READ that waits and ends beyond the offset, or nullptr. */
static const struct request *next_fill(const struct turn *t, uint64_t offset)
{
	const struct request *r, *first = nullptr;

	STAILQ_FOREACH (r, &t->waiters, queue) {
		if (r->opcode == FUSE_READ && r->offset + r->size > offset &&
		    (first == nullptr || r->offset < first->offset)) {
			first = r;
		}
	}
	return first;
}

/* The pages of a READ that waits are empty and locked. So the drop can leave them out, and must. */
static void drop_next_range(struct turn *t, struct step *s)
{
	uint64_t offset = t->drop_offset;
	const struct request *r;

	while ((r = next_fill(t, offset)) != nullptr && r->offset <= offset) {
		offset = r->offset + r->size;
	}
	t->drop = (struct drop_waiter){
		.done = drop_done,
		.range = {offset, r != nullptr ? r->offset - offset : 0},
		.has_range = true};
	t->drop_offset = r != nullptr ? r->offset : ALL_DROPPED;
	t->due_ms = s->now_ms + t->stall_ms;
	t->is_dropping = s->drops = true;
}

static bool is_writing_back(struct handles *h, uint64_t ino)
{
	const struct request *r;

	pthread_mutex_lock(&h->lock);
	r = LIST_FIRST(&h->write_backs);
	while (r != nullptr && r->ino != ino) {
		r = LIST_NEXT(r, write_back.link);
	}
	pthread_mutex_unlock(&h->lock);
	return r != nullptr;
}

/* A READ that arrives during a drop may have locked a page which that has yet to reach. Only
 * its answer ends the drop, and another drop must then follow. */
static void watch_drop(struct turn *t, struct step *s)
{
	if (STAILQ_EMPTY(&t->waiters)) {
		return;
	}
	if (t->progress_ms == s->now_ms ||
	    is_writing_back(&s->mount->handles, t->ino)) {
		t->due_ms = s->now_ms + t->stall_ms;
	} else if (s->now_ms >= t->due_ms) {
		t->stall_ms = MIN(2 * t->stall_ms, STALL_MS_MAX);
		t->due_ms = s->now_ms + t->stall_ms;
		let_pass(t, s, true, true);
	}
	wake(t, SOON);
}

/* Before Linux 6.16, a drop does not wait for a write-back that has begun. That may even be
 * in the device still. */
static void yield(struct turn *t, struct step *s)
{
	struct mount *m = s->mount;

	if (t->is_dropping) {
		watch_drop(t, s);
	} else if (t->drop_offset != ALL_DROPPED) {
		drop_next_range(t, s);
	} else if (t->has_pages && s->is_mappable) {
		t->has_pages = false;
		t->drop_offset = 0;
		(void)handles_dropping(&m->handles, t->ino, &t->drop_fills);
		drop_next_range(t, s);
	} else if (s->now_ms < t->due_ms + STALL_MS_MAX &&
		   m->close_locks_inode &&
		   (mount_is_behind(m, t->due_ms) ||
		    is_writing_back(&m->handles, t->ino))) {
		wake(t, SOON);
	} else {
		t->phase = WAITING;
		t->began_ms = 0;
		propose(t, s, FS_OP_PASS_TURN);
	}
}

/* --- One step -------------------------------------------------------------- */

static void step(struct turn *t, struct step *s)
{
	observe(t, s);
	if (t->phase == WAITING && t->holder != 0 && t->holder == s->session &&
	    t->proposed == 0) {
		begin_to_hold(t, s);
	}
	if (t->phase == HOLDING) {
		hold(t, s);
	}
	if (t->phase == YIELDING) {
		yield(t, s);
	}
	if (!STAILQ_EMPTY(&t->waiters) && !s->drops) {
		end_long_waits(t, s);
	}
	if (t->phase == WAITING) {
		ask(t, s);
	}
	if (t->proposed != 0) {
		wake(t, SELDOM);
	}
	if (s->drops && !STAILQ_EMPTY(&t->waiters)) {
		wake(t, SOON);
	}
}

static bool is_unused(const struct turn *t, const struct step *s)
{
	return !s->is_mappable && !s->queue.has_session && !t->is_dropping &&
	       !t->alarms[NOW].is_set && !t->alarms[SOON].is_set &&
	       !t->alarms[SELDOM].is_set;
}

static void step_run(struct work *work)
{
	struct alarm *alarm = CONTAINER_OF(work, struct alarm, work);
	struct turn *t = alarm->turn;
	struct map_turns *all = t->all;
	struct mount *m = all->mount;
	struct step s = {m, .passed = STAILQ_HEAD_INITIALIZER(s.passed)};
	struct request *r;

	pthread_mutex_lock(&all->lock);
	alarm->is_set = false;
	s.now_ms = clock_ms();
	s.session = kv_session(m->kv);
	s.queue = queue_of(m, t->ino, s.session);
	s.is_mappable = is_mappable(m, t->ino);
	if (is_ending(m)) {
		let_pass(t, &s, true, true);
	} else {
		step(t, &s);
	}
	if (is_unused(t, &s)) {
		HASH_DEL(all->by_ino, t);
		mem_free(t);
	}
	pthread_mutex_unlock(&all->lock);
	if (s.drops) {
		invalidate_queue_add_waiter(&m->invalidations, t->ino, 0,
					    &t->drop);
	}
	while ((r = STAILQ_FIRST(&s.passed)) != nullptr) {
		STAILQ_REMOVE_HEAD(&s.passed, queue);
		stages_resume(r, 0);
	}
	mount_done(&m->common);
}

/* --- Requests -------------------------------------------------------------- */

/* Let r go on if this node holds the turn. Otherwise it waits, provided that may_wait is set.
 * Return false if it does neither. */
static bool enter(struct request *r, bool may_wait)
{
	struct map_turns *all = r->mount->turns;
	struct turn *t;
	bool holds;

	pthread_mutex_lock(&all->lock);
	t = find(all, r->ino);
	holds = t != nullptr && t->phase == HOLDING;
	if (holds) {
		t->has_pages |= r->opcode == FUSE_READ;
		t->used_ms = clock_ms();
	} else if (may_wait) {
		t = t != nullptr ? t : add(all, r->ino);
		t->used_ms = clock_ms();
		STAILQ_INSERT_TAIL(&t->waiters, r, queue);
		wake(t, NOW);
	}
	pthread_mutex_unlock(&all->lock);
	if (holds) {
		stages_resume(r, 0);
	}
	return holds || may_wait;
}

static bool is_under_lock(const struct request *r, pid_t process)
{
	return locker_guards_maps(r->mount->locker, (uint32_t)process, r->ino);
}

/* The pages of these calls are dropped again at once (ops/read.c). */
static bool is_for_splice(const struct request *r)
{
	long call = caller_system_call(fuse_req_ctx(r->req)->pid).number;

	return call == SYS_sendfile || call == SYS_splice;
}

/* All maps of a file on this node share its pages, so a READ for a reader counts too. */
static bool needs_turn(struct request *r)
{
	struct mount *m = r->mount;

	if (r->handle->kind != DATABASE_NONE || !is_mappable(m, r->ino) ||
	    kv_level(m->kv) < FS_LEVEL_UNDO) {
		return false;
	}
	if (is_under_lock(r,
			  r->handle->may_map
				  ? r->read.filler
				  : (pid_t)request_locking_process(r->req))) {
		r->handle->inode->is_mapped_under_lock = true;
		return false;
	}
	return true;
}

/* The holder spares itself the look into /proc. */
int map_turns_fill(struct request *r)
{
	return needs_turn(r) && (enter(r, false) || enter(r, !is_for_splice(r)))
		       ? STAGE_WAITS
		       : 0;
}

/* A holder that is asked makes its own changes wait too, or they could follow its turn. */
static bool is_contended(const struct request *r)
{
	struct mount *m = r->mount;
	struct fs_turn queue = {};

	if (m->turns->are_in_use) {
		queue = queue_of(m, r->ino, kv_session(m->kv));
	}
	return queue.count > (queue.has_session ? 1 : 0);
}

int map_turns_before_change(struct request *r)
{
	r->proposal.was_contended = is_contended(r);
	if (!r->proposal.was_contended ||
	    is_under_lock(r, (pid_t)request_locking_process(r->req))) {
		return 0;
	}
	request_keep_data(r);
	(void)enter(r, true);
	return STAGE_WAITS;
}

/* Another node may have got the turn just before the change. Its pages lack that. */
int map_turns_after_change(struct request *r)
{
	if (r->proposal.was_contended || !is_contended(r)) {
		return 0;
	}
	(void)enter(r, true);
	return STAGE_WAITS;
}

void map_turns_close(struct map_turns *all, uint64_t ino)
{
	struct turn *t;

	pthread_mutex_lock(&all->lock);
	t = find(all, ino);
	if (t != nullptr) {
		t->used_ms = clock_ms();
		wake(t, NOW);
	}
	pthread_mutex_unlock(&all->lock);
}

/* --- Notifications --------------------------------------------------------- */

static void on_queue(struct map_turns *all, uint64_t ino)
{
	struct mount *m = all->mount;
	struct turn *t = find(all, ino);

	all->are_in_use = true;
	if (t == nullptr && queue_of(m, ino, kv_session(m->kv)).has_session) {
		t = add(all, ino);
	}
	if (t != nullptr) {
		wake(t, NOW);
	}
}

/* MT5. This precedes the judgement of any write-back in a later session (request/fences.h). */
static void on_foreign_store(struct turn *t)
{
	struct mount *m = t->all->mount;
	uint64_t session = kv_session(m->kv);

	if ((t->has_pages || t->phase == YIELDING) &&
	    (session == 0 || queue_of(m, t->ino, session).holder != session) &&
	    !handles_is_mapped_under_lock(&m->handles, t->ino)) {
		page_copies_doubt(m->copies, t->ino);
	}
}

static void on_gap(struct map_turns *all)
{
	CLEANUP(buffer_deinit) struct buffer inos = {};
	uint64_t ino;

	for (struct turn *t = all->by_ino; t != nullptr; t = t->hh.next) {
		on_foreign_store(t);
		wake(t, NOW);
	}
	(void)!fs_turn_files(kv_newest(all->mount->kv), &inos);
	for (size_t pos = 0; pos < inos.size; pos += sizeof ino) {
		memcpy(&ino, inos.data + pos, sizeof ino);
		on_queue(all, ino);
	}
}

static void on_store(struct map_turns *all, const struct fs_notification *n)
{
	struct turn *t = find(all, n->ino);

	if (t != nullptr && mount_has_made(&all->mount->common, n)) {
		t->has_stored = true;
		t->hold_ms = 0;
	} else if (t != nullptr) {
		on_foreign_store(t);
	}
}

void map_turns_on_notification(struct map_turns *all,
			       const struct fs_notification *n)
{
	if (n != nullptr && n->kind != FS_NOTIFICATION_TURN &&
	    n->kind != FS_NOTIFICATION_STORE) {
		return;
	}
	pthread_mutex_lock(&all->lock);
	if (all->is_started) {
		if (n == nullptr) {
			on_gap(all);
		} else if (n->kind == FS_NOTIFICATION_TURN) {
			on_queue(all, n->ino);
		} else {
			on_store(all, n);
		}
	}
	pthread_mutex_unlock(&all->lock);
}

/* --- Life cycle ------------------------------------------------------------ */

struct map_turns *map_turns_new(struct mount *m)
{
	struct map_turns *all = mem_zalloc(sizeof *all);

	all->mount = m;
	pthread_mutex_init(&all->lock, nullptr);
	return all;
}

void map_turns_start(struct map_turns *all)
{
	pthread_mutex_lock(&all->lock);
	all->is_started = true;
	on_gap(all);
	pthread_mutex_unlock(&all->lock);
}

/* Each turn with a waiter has an alarm, whose step finds that the mount ends. */
void map_turns_stop(struct map_turns *all)
{
	pthread_mutex_lock(&all->lock);
	all->is_started = false;
	pthread_mutex_unlock(&all->lock);
}

void map_turns_free(struct map_turns *all)
{
	struct turn *t = all->by_ino;

	HASH_CLEAR(hh, all->by_ino);
	while (t != nullptr) {
		struct turn *next = t->hh.next;

		mem_free(t);
		t = next;
	}
	pthread_mutex_destroy(&all->lock);
	mem_free(all);
}
