/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/takeover_history.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "fs/tree/lock/lock_record.h"
#include "kv/apply/record.h"
#include "tests/sim/oracle.h"

enum {
	LISTED_MAX = 1024,
	SESSIONS_MAX = 4096,
	ALL = TAKEOVER_PROCESSES * SIM_NODES_MAX
};
/* An answer may be this late if the node was paused just before it. */
constexpr uint64_t LATE_NS = 200 * SIM_MS;

struct place {
	enum fs_lock_type held;
	/* The same, but it falls only once the locker has got the call. */
	enum fs_lock_type needed;
	enum fs_lock_type asked;  /* by the request in progress */
	enum fs_lock_type before; /* what was held when that began */
	enum fs_lock_type
		during; /* the most since the change in progress began */
	/* The strongest lock that another process was granted since, and the
	 * strongest that another node may have been granted. */
	enum fs_lock_type taken, wanted;
	unsigned ends; /* of sessions of the node, when it was requested */
	/* An upgrade of a flock may have freed it. It is not held, but can be lost. */
	bool is_in_doubt;
};

struct file {
	uint64_t ino;
	bool has_asked_for_node; /* for a node lock */
	struct place places[PLACES];
	/* What was held when the change began, until an unlock is applied. */
	enum fs_lock_type under[PLACES];
};

struct process {
	uint32_t pid; /* 0: there is none */
	int node;
	struct file files[TAKEOVER_FILES];
	bool is_lost, may_lose_unlinked;
	bool expects_refusal; /* only that would justify its loss */
	unsigned ends;	      /* when the request in progress began */
	struct {
		uint64_t number; /* 0: there is none */
		bool is_unlink, has_landed, must_fail;
		/* The process has lost a lock, or has freed one, or one that it
		 * has held meanwhile was wanted. */
		bool has_lost, has_freed, was_wanted;
	} change;
};

struct listed {
	uint64_t ino;
	struct fs_lock lock;
	bool is_waiting;
};

static struct {
	struct process processes[ALL];
	struct listed listed[LISTED_MAX]; /* the locks of the state */
	size_t listed_count;
	struct {
		uint64_t id;
		int node;
	} sessions[SESSIONS_MAX]; /* that have had locks */
	size_t session_count;
	unsigned ends[SIM_NODES_MAX];
	uint64_t resumed_ns[SIM_NODES_MAX];
	uint64_t last_change;
	raft_index newest; /* that any node has applied */
} history;

void takeover_history_begin(void)
{
	if (sim_has_feature(FEATURE_TAKEOVERS)) {
		memset(&history, 0, sizeof history);
	}
}

/* nullptr: it has ended. */
static struct process *find_process(uint64_t pid)
{
	for (unsigned i = 0; i < ALL && pid != 0; i++) {
		if (history.processes[i].pid == pid) {
			return &history.processes[i];
		}
	}
	return nullptr;
}

static struct process *process_of(uint64_t pid)
{
	struct process *p = find_process(pid);

	CHECK(p != nullptr);
	return p;
}

/* --- Places --------------------------------------------------------------- */

static bool is_local(unsigned place)
{
	return place >= TAKEOVER_BYTES && place < NODE_PLACE;
}

uint64_t place_byte(unsigned place)
{
	if (is_local(place)) {
		return FS_LOCK_LOCAL_FIRST + place - TAKEOVER_BYTES;
	}
	return place == NODE_PLACE ? FS_LOCK_NODE_BYTE : place;
}

bool place_is_in(const struct fs_lock *lock, unsigned place)
{
	if (place == FLOCK_PLACE || (lock->flags & FS_LOCK_FLOCK)) {
		return place == FLOCK_PLACE && (lock->flags & FS_LOCK_FLOCK);
	}
	return lock->first <= place_byte(place) &&
	       place_byte(place) <= lock->last;
}

static bool conflicts(enum fs_lock_type a, enum fs_lock_type b)
{
	return MIN(a, b) != FS_UNLOCKED && MAX(a, b) == FS_EXCLUSIVE;
}

/* Return what a lock means for a process on the same node or on another one. */
static enum fs_lock_type strength(const struct fs_lock *lock, unsigned place,
				  bool is_same_node)
{
	if (!place_is_in(lock, place)) {
		return FS_UNLOCKED;
	}
	return place == NODE_PLACE && !is_same_node ? FS_EXCLUSIVE : lock->type;
}

static struct file *file_of(struct process *p, uint64_t ino)
{
	for (unsigned i = 0; i < TAKEOVER_FILES && p->pid != 0; i++) {
		if (p->files[i].ino == ino) {
			return &p->files[i];
		}
	}
	return nullptr;
}

static bool may_be_late(int node)
{
	return history.resumed_ns[node] != 0 &&
	       sim_now() < history.resumed_ns[node] + LATE_NS;
}

/* --- Locks ---------------------------------------------------------------- */

void takeover_history_start(unsigned slot, uint32_t pid)
{
	int node = sim_who();

	history.processes[(unsigned)node * TAKEOVER_PROCESSES + slot] =
		(struct process){.pid = pid, .node = node};
}

static void note_call(const struct process *p, const struct locker_call *call,
		      const char *what)
{
	static const char *const types[] = {"unlock", "shared", "exclusive"};
	const struct fs_lock *lock = &call->lock;
	int was = sim_enter(SIM_WORLD);

	sim_note(p->node,
		 "process %u: inode %" PRIu64 ", %s %s %" PRIu64 "-%" PRId64
		 ": %s",
		 p->pid, call->ino, types[lock->type],
		 lock->flags & FS_LOCK_FLOCK ? "flock" : "bytes", lock->first,
		 lock->last == FS_LOCK_END ? -1 : (int64_t)lock->last, what);
	sim_leave(was);
}

static void begin_flock(struct process *p, struct place *at)
{
	if (at->asked == FS_UNLOCKED) {
		at->is_in_doubt = false;
	} else if (at->asked == FS_EXCLUSIVE && at->held == FS_SHARED) {
		at->is_in_doubt = p->change.has_freed = true;
		at->held = FS_UNLOCKED;
	}
}

void takeover_history_calling(const struct locker_call *call)
{
	struct process *p = process_of(call->lock.owner >> 32);
	struct file *f = file_of(p, call->ino);

	if (f == nullptr) {
		f = &p->files[(uint32_t)call->lock.handle - 1];
		*f = (struct file){.ino = call->ino};
	}
	note_call(p, call, call->may_wait ? "waits" : "begins");
	p->ends = history.ends[p->node];
	f->has_asked_for_node |= fs_lock_is_node_lock(&call->lock);
	for (unsigned i = 0; i < PLACES; i++) {
		struct place *at = &f->places[i];

		if (place_is_in(&call->lock, i)) {
			at->asked = call->lock.type;
			at->before = at->held;
			at->held = MIN(at->held, call->lock.type);
			if (MAX(at->needed, at->during) == FS_UNLOCKED) {
				at->ends = p->ends;
			}
		}
	}
	if (place_is_in(&call->lock, FLOCK_PLACE)) {
		begin_flock(p, &f->places[FLOCK_PLACE]);
	}
}

void takeover_history_called(const struct locker_call *call)
{
	struct process *p = process_of(call->lock.owner >> 32);
	struct file *f = file_of(p, call->ino);

	for (unsigned i = 0; i < PLACES; i++) {
		struct place *at = &f->places[i];

		if (at->needed > at->held && !at->is_in_doubt) {
			at->needed = at->held;
			p->change.has_freed = true;
		}
	}
}

static void take_from(struct process *q, const struct process *p,
		      const struct locker_call *call)
{
	struct file *f = q != p ? file_of(q, call->ino) : nullptr;

	for (unsigned i = 0; i < PLACES && f != nullptr; i++) {
		enum fs_lock_type type =
			strength(&call->lock, i, p->node == q->node);
		struct place *at = &f->places[i];

		if (p->node != q->node && !is_local(i) &&
		    conflicts(type, f->under[i])) {
			q->change.must_fail = true;
		}
		if (!conflicts(type, at->held)) {
			continue;
		}
		if (at->ends == history.ends[q->node] ||
		    (p->node == q->node && !q->is_lost)) {
			sim_fail("TH1 process %u on %s and process %u on %s "
				 "both hold place %u of inode %" PRIu64,
				 p->pid, sim_name(p->node), q->pid,
				 sim_name(q->node), i, f->ino);
		}
		at->taken = MAX(at->taken, type);
	}
}

static void granted(struct process *p, const struct locker_call *call)
{
	struct file *f = file_of(p, call->ino);

	for (unsigned i = 0; i < PLACES; i++) {
		struct place *at = &f->places[i];

		if (!place_is_in(&call->lock, i)) {
			continue;
		}
		if (!conflicts(at->held, at->taken)) {
			at->taken = FS_UNLOCKED;
		}
		if (!may_be_late(p->node)) {
			at->wanted = FS_UNLOCKED;
		}
		at->held = at->needed = call->lock.type;
		at->is_in_doubt = false;
		if (p->change.number != 0) {
			at->during = MAX(at->during, at->held);
		}
	}
	for (unsigned i = 0; i < ALL && !may_be_late(p->node); i++) {
		take_from(&history.processes[i], p, call);
	}
	mark_hit(call->is_local			? MARK_LOCKS_LOCAL
		 : call->lock.type == FS_SHARED ? MARK_LOCKS_SHARED
						: MARK_LOCKS_EXCLUSIVE);
}

static bool fits(const struct process *p, const struct locker_call *call)
{
	switch (call->error) {
	case EAGAIN:
		return !call->may_wait && call->lock.type != FS_UNLOCKED;
	case EINTR:
		return call->interrupted_ms != 0;
	case EIO:
		return p->is_lost;
	default:
		return false;
	}
}

void takeover_history_answered(const struct locker_call *call)
{
	struct process *p = process_of(call->lock.owner >> 32);
	struct file *f = file_of(p, call->ino);

	note_call(p, call, call->error == 0 ? "done" : strerror(call->error));
	takeover_history_called(call);
	if (p->expects_refusal && call->error != EAGAIN) {
		sim_fail("TH5 process %u on %s has lost a lock that it was "
			 "downgrading",
			 p->pid, sim_name(p->node));
	}
	p->expects_refusal = false;
	if (call->error != 0 && !fits(p, call)) {
		sim_fail("%s a request of process %u on %s fails with '%s'",
			 call->error == EIO ? "TH6" : "TH4", p->pid,
			 sim_name(p->node), strerror(call->error));
	}
	if (call->error == 0 && call->lock.type != FS_UNLOCKED) {
		granted(p, call);
	}
	for (unsigned i = 0; i < PLACES; i++) {
		struct place *at = &f->places[i];

		/* A request that is refused has downgraded nothing. */
		if (call->error == EAGAIN && place_is_in(&call->lock, i) &&
		    !at->is_in_doubt) {
			at->held = at->needed = at->before;
		}
		at->asked = FS_UNLOCKED;
	}
}

void takeover_history_closed(uint32_t pid)
{
	process_of(pid)->is_lost = false;
}

static bool holds_wanted_lock(const struct process *p)
{
	for (unsigned n = 0; n < TAKEOVER_FILES; n++) {
		for (unsigned i = 0; i < PLACES; i++) {
			const struct place *at = &p->files[n].places[i];

			if (conflicts(at->needed, at->wanted) ||
			    (may_be_late(p->node) &&
			     conflicts(at->asked, at->wanted))) {
				return true;
			}
		}
	}
	return false;
}

static bool downgrades_wanted_lock(const struct process *p)
{
	for (unsigned n = 0; n < TAKEOVER_FILES; n++) {
		for (unsigned i = 0; i < PLACES; i++) {
			const struct place *at = &p->files[n].places[i];

			if (at->asked == FS_SHARED &&
			    conflicts(at->before, at->wanted)) {
				return true;
			}
		}
	}
	return false;
}

/* If a downgrade is refused, the loss is announced before that answer. */
void takeover_history_lost(uint32_t pid)
{
	struct process *p = process_of(pid);
	int node = sim_enter(SIM_WORLD);

	sim_note(node, "process %u has lost its locks", pid);
	if (!p->is_lost && !p->may_lose_unlinked && !holds_wanted_lock(p)) {
		if (!downgrades_wanted_lock(p)) {
			sim_fail("TH5 process %u on %s loses its locks, but no "
				 "other "
				 "node has wanted what it holds",
				 pid, sim_name(node));
		}
		p->expects_refusal = true;
	}
	p->is_lost = p->change.has_lost = true;
	sim_leave(node);
}

/* --- Changes -------------------------------------------------------------- */

void takeover_history_change(uint32_t pid, struct fs_op *op)
{
	struct process *p = process_of(pid);
	int node = sim_enter(SIM_WORLD);

	memset(&p->change, 0, sizeof p->change);
	p->change.number = ++history.last_change;
	p->change.is_unlink = op->kind == FS_OP_UNLINK;
	p->change.has_lost = p->is_lost;
	op->mtime_ns = (int64_t)(p->change.number << 32 | pid);
	for (unsigned n = 0; n < TAKEOVER_FILES; n++) {
		for (unsigned i = 0; i < PLACES; i++) {
			struct place *at = &p->files[n].places[i];

			p->files[n].under[i] = at->during = at->held;
			p->change.was_wanted |= conflicts(at->held, at->wanted);
		}
	}
	sim_note(node, "process %u, change %" PRIu64 ": begins%s", pid,
		 p->change.number, p->change.is_unlink ? " to unlink" : "");
	sim_leave(node);
}

void takeover_history_changed(uint32_t pid, int error)
{
	struct process *p = process_of(pid);
	int node = sim_enter(SIM_WORLD);

	sim_note(node, "process %u, change %" PRIu64 ": %s", pid,
		 p->change.number, error == 0 ? "done" : strerror(error));
	if (p->change.has_landed != (error == 0) ||
	    (error != 0 && error != EIO)) {
		sim_fail("TH4 a change of process %u on %s ends with '%s', and "
			 "is%s applied",
			 pid, sim_name(node), strerror(error),
			 p->change.has_landed ? "" : " not");
	}
	if (error == EIO && !p->change.has_lost &&
	    !(p->change.has_freed &&
	      (p->change.was_wanted || p->may_lose_unlinked))) {
		sim_fail("TH6 a change of process %u on %s is fenced without a "
			 "cause",
			 pid, sim_name(node));
	}
	mark_hit(error == 0 ? MARK_HARD_CHANGES : MARK_HARD_CHANGES_FENCED);
	memset(&p->change, 0, sizeof p->change);
	for (unsigned n = 0; n < TAKEOVER_FILES; n++) {
		for (unsigned i = 0; i < PLACES; i++) {
			p->files[n].under[i] = FS_UNLOCKED;
			p->files[n].places[i].during = FS_UNLOCKED;
		}
	}
	sim_leave(node);
}

/* --- What the log shows --------------------------------------------------- */

static bool is_listed(const struct process *p, const struct file *f,
		      unsigned place, uint64_t session)
{
	for (size_t i = 0; i < history.listed_count; i++) {
		const struct listed *l = &history.listed[i];

		if (!l->is_waiting && l->ino == f->ino &&
		    l->lock.owner >> 32 == p->pid &&
		    l->lock.session == session &&
		    place_is_in(&l->lock, place) &&
		    l->lock.type >= f->places[place].held) {
			return true;
		}
	}
	return false;
}

static void check_place(struct process *p, struct file *f, unsigned i,
			const struct kv_at *at)
{
	const struct place *place = &f->places[i];

	if (conflicts(place->held, place->taken)) {
		sim_fail("TH2 a change of process %u on %s lands at %" PRIu64
			 ", but another one was granted its place %u of inode "
			 "%" PRIu64,
			 p->pid, sim_name(p->node), at->index, i, f->ino);
	}
	if (place->held != FS_UNLOCKED && !is_local(i) &&
	    !is_listed(p, f, i, at->session)) {
		sim_fail("TH3 a change of process %u on %s lands at %" PRIu64
			 ", but its place %u of inode %" PRIu64 " is not held",
			 p->pid, sim_name(p->node), at->index, i, f->ino);
	}
	if (place->held != FS_UNLOCKED &&
	    place->ends != history.ends[p->node]) {
		mark_hit(is_local(i) ? MARK_LOCKS_BACK_LOCAL : MARK_LOCKS_BACK);
	}
}

static void change_applied(uint64_t tag, const struct kv_at *at)
{
	struct process *p = find_process((uint32_t)tag);

	if (p == nullptr) {
		return;
	}
	if (p->change.number != tag >> 32 || p->change.has_landed ||
	    p->change.must_fail) {
		sim_fail("%s change %" PRIu64 " of process %u lands at %" PRIu64
			 ", but %s",
			 p->change.must_fail ? "TH2" : "TH4", tag >> 32, p->pid,
			 at->index,
			 p->change.must_fail ? "began under a lock that is lost"
					     : "has failed or landed before");
	}
	p->change.has_landed = true;
	for (unsigned n = 0; n < TAKEOVER_FILES; n++) {
		for (unsigned i = 0; i < PLACES; i++) {
			check_place(p, &p->files[n], i, at);
		}
	}
}

static int node_of(uint64_t session)
{
	for (size_t i = history.session_count; i-- > 0;) {
		if (history.sessions[i].id == session) {
			return history.sessions[i].node;
		}
	}
	return SIM_WORLD;
}

static void learn_session(struct kv_reader *state, uint64_t id)
{
	struct session session;

	if (node_of(id) != SIM_WORLD ||
	    session_load(state, id, &session) != 0) {
		return;
	}
	for (int node = 0; node < (int)sim_nodes(); node++) {
		if (sim_id(node) == session.owner.incarnation) {
			CHECK(history.session_count < SESSIONS_MAX);
			history.sessions[history.session_count].id = id;
			history.sessions[history.session_count++].node = node;
		}
	}
}

static bool is_in_node_range(unsigned place)
{
	return is_local(place) || place == NODE_PLACE;
}

/* A node lock stands for the whole local range, and the local locks go with it. So once
 * a process has asked for one, a lock on any of these places wants them all. A request
 * that waits can be granted only after the session of the process has ended. */
static void mark_wanted(struct process *p, struct file *f,
			const struct listed *l)
{
	bool wants_node_range = false;

	for (unsigned i = 0; i < PLACES && f->has_asked_for_node; i++) {
		wants_node_range |=
			is_in_node_range(i) && place_is_in(&l->lock, i);
	}
	for (unsigned i = 0; i < PLACES; i++) {
		struct place *at = &f->places[i];
		enum fs_lock_type own =
			MAX(at->during, MAX(at->needed, at->asked));
		enum fs_lock_type type = wants_node_range && is_in_node_range(i)
						 ? FS_EXCLUSIVE
						 : strength(&l->lock, i, false);

		if (at->ends == history.ends[p->node]) {
			continue;
		}
		p->change.was_wanted |= conflicts(type, own);
		/* A downgrade can still be refused. */
		if (conflicts(type, own) ||
		    (at->asked == FS_SHARED && conflicts(type, at->before))) {
			at->wanted = MAX(at->wanted, type);
		}
	}
}

static void mark_all_wanted(void)
{
	for (size_t n = 0; n < history.listed_count; n++) {
		const struct listed *l = &history.listed[n];
		int node = node_of(l->lock.session);

		for (unsigned i = 0; i < ALL; i++) {
			struct process *p = &history.processes[i];
			struct file *f = file_of(p, l->ino);

			if (f != nullptr && p->node != node) {
				mark_wanted(p, f, l);
			}
		}
	}
}

static void add_listed(void *, uint64_t ino, const struct fs_lock *lock,
		       bool is_waiting)
{
	CHECK(history.listed_count < LISTED_MAX);
	history.listed[history.listed_count++] =
		(struct listed){ino, *lock, is_waiting};
}

/* The call may have overtaken the change of another thread. */
static void freeing_applied(const struct fs_op *op)
{
	struct bytes data = op->data;
	struct process *p;
	struct fs_lock lock;
	struct file *f;

	CHECK(lock_decode(&data, &lock));
	p = find_process(MAX(lock.owner, lock.handle) >> 32);
	f = p != nullptr ? file_of(p, op->ino) : nullptr;
	if (f != nullptr && lock.type != FS_EXCLUSIVE) {
		memset(f->under, 0, sizeof f->under);
	}
}

void takeover_history_applied(int node, const struct kv_at *at,
			      struct bytes operation, struct bytes result)
{
	struct fs_result outcome;
	struct fs_op op;

	if (!sim_has_feature(FEATURE_TAKEOVERS) ||
	    at->index <= history.newest) {
		return;
	}
	history.newest = at->index;
	CHECK(fs_op_decode(operation, &op) == 0);
	CHECK(fs_result_decode(result, &outcome) == 0);
	history.listed_count = 0;
	CHECK(fs_locks(sim_batch(node), add_listed, nullptr) == 0);
	if (op.kind == FS_OP_LOCK || op.kind == FS_OP_RECLAIM) {
		learn_session(sim_batch(node), at->session);
	}
	mark_all_wanted();
	if (outcome.error != 0) {
		return;
	}
	if (op.kind == FS_OP_LOCK || op.kind == FS_OP_RELEASE) {
		freeing_applied(&op);
	} else if (op.origin.is_mount && op.mtime_ns != 0) {
		change_applied((uint64_t)op.mtime_ns, at);
	}
}

void takeover_history_session_ended(const struct kv_at *at)
{
	int node =
		sim_has_feature(FEATURE_TAKEOVERS) && at->index > history.newest
			? node_of(at->session)
			: SIM_WORLD;

	if (node != SIM_WORLD) {
		history.newest = at->index;
		history.ends[node]++;
		sim_note(node, "its session %" PRIu64 " ends", at->session);
		mark_all_wanted();
	}
}

/* --- Nodes ---------------------------------------------------------------- */

void takeover_history_event(const struct sim_event *event)
{
	if (event->kind == SIM_EV_LIFE && strcmp(event->text, "goes on") == 0) {
		history.resumed_ns[event->node] = sim_now();
	}
}

void takeover_history_skipped(int node)
{
	for (unsigned i = 0; i < ALL; i++) {
		struct process *p = &history.processes[i];

		if (p->pid != 0 && p->node == node && p->change.is_unlink) {
			p->may_lose_unlinked = true;
		}
	}
}

void takeover_history_unmounted(int node)
{
	memset(&history.processes[(size_t)node * TAKEOVER_PROCESSES], 0,
	       TAKEOVER_PROCESSES * sizeof *history.processes);
}
