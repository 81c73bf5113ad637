/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/hard_history.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "fs/tree/lock/lock_record.h"
#include "tests/sim/oracle.h"

enum { REQUESTS_MAX = 8192, CHANGES_MAX = 8192 };
constexpr uint64_t NEVER = UINT64_MAX;
#define CHANGE_PREFIX "hard "

struct request {
	uint32_t number;
	int node;
	uint64_t ino;
	struct fs_lock lock;
	/* In which it was last accepted or relied on; 0: none. */
	uint64_t session;
	bool is_waiting; /* as far as is known */
	bool is_closed;	 /* its process has closed all files */
	raft_index
		wanted; /* the last index at which it may have been granted */
	/* The lock was held at this index. The process may not know that. */
	raft_index held;
	/* The index of each of these events, or NEVER. */
	raft_index told, freed, session_ended;
	raft_index first_lost; /* the first end of a session that had it */
	raft_index used;       /* by the last change of its process; 0: none */
	unsigned returns;
};

struct change {
	int node;
	uint32_t pid;
	bool has_failed;
	raft_index applied; /* 0: it is not */
	uint64_t session;   /* of its node when it began */
	uint64_t began_ns;
	uint64_t installs;
};

static struct {
	struct request requests[REQUESTS_MAX];
	struct change changes[CHANGES_MAX];
	uint32_t request_count, change_count;
	raft_index newest; /* that any node has applied */
	uint64_t installs[SIM_NODES_MAX];
} hard;

static const struct request *requests_end(void)
{
	return hard.requests + hard.request_count;
}

void hard_history_begin(void)
{
	hard.request_count = hard.change_count = 0;
	hard.newest = 0;
	memset(hard.installs, 0, sizeof hard.installs);
}

static struct request *request_of(const struct fs_lock *lock)
{
	unsigned long number = strtoul(lock->process, nullptr, 10);

	CHECK(number >= 1 && number <= hard.request_count);
	return &hard.requests[number - 1];
}

static bool is_open(const struct request *r)
{
	return r->told != NEVER && r->freed == NEVER;
}

static bool exclude_each_other(const struct request *a, const struct request *b)
{
	const struct fs_lock *x = &a->lock;
	const struct fs_lock *y = &b->lock;

	if (a->ino != b->ino || x->owner == y->owner ||
	    (x->flags & FS_LOCK_FLOCK) != (y->flags & FS_LOCK_FLOCK) ||
	    MAX(x->first, y->first) > MIN(x->last, y->last)) {
		return false;
	}
	return x->type == FS_EXCLUSIVE || y->type == FS_EXCLUSIVE ||
	       (((x->flags | y->flags) & FS_LOCK_ONE_NODE) &&
		a->node != b->node);
}

/* --- What processes see --------------------------------------------------- */

static bool was_wanted(const struct request *lost)
{
	for (struct request *r = hard.requests; r < requests_end(); r++) {
		if (r->node != lost->node && exclude_each_other(r, lost) &&
		    (r->is_waiting || r->wanted >= lost->first_lost)) {
			return true;
		}
	}
	return false;
}

/* HH5. A lock counts even if its grant was not reported or its unlock was,
 * because the session may have ended in between. */
static bool may_have_lost_a_lock(uint32_t pid)
{
	for (struct request *r = hard.requests; r < requests_end(); r++) {
		if (r->lock.pid == pid && !r->is_closed &&
		    r->first_lost != NEVER && was_wanted(r)) {
			return true;
		}
	}
	return false;
}

void hard_history_request(struct locker_call *call)
{
	struct fs_lock *lock = &call->lock;
	int node = sim_enter(SIM_WORLD);
	struct request *r = &hard.requests[hard.request_count];

	CHECK(hard.request_count++ < REQUESTS_MAX);
	*r = (struct request){.number = hard.request_count,
			      .node = node,
			      .ino = call->ino,
			      .lock = *lock};
	r->held = r->told = r->freed = r->session_ended = r->first_lost = NEVER;
	(void)snprintf(lock->process, sizeof lock->process, "%u", r->number);
	sim_note(node,
		 "process %u, request %u: %s inode %" PRIu64
		 ", %s%s, %s %" PRIu64 "-%" PRIu64,
		 lock->pid, r->number, call->may_wait ? "waits for" : "tries",
		 call->ino, lock->type == FS_SHARED ? "shared" : "exclusive",
		 lock->flags & FS_LOCK_ONE_NODE ? " on one node" : "",
		 lock->flags & FS_LOCK_FLOCK ? "flock" : "bytes", lock->first,
		 lock->last);
	sim_leave(node);
}

static void told(struct request *r)
{
	if (r->session == 0) {
		sim_fail("HH1 request %u is granted, but was never applied",
			 r->number);
	}
	r->told = hard.newest;
	if (r->is_waiting || r->held == NEVER) {
		r->held = MIN(r->told, r->session_ended - 1);
		r->wanted = MAX(r->wanted, r->held);
		r->is_waiting = false;
	}
}

static bool fits_request(const struct request *r,
			 const struct locker_call *call)
{
	switch (call->error) {
	case EAGAIN:
		return !call->may_wait;
	case EINTR:
		return call->interrupted_ms != 0;
	case EIO:
		return !sim_is_hard(r->node) ||
		       may_have_lost_a_lock(r->lock.pid);
	case EROFS:
	case ETIMEDOUT:
		return !sim_is_hard(r->node);
	case ENOTCONN:
		return sim_state(r->node) == SIM_STOPPING;
	default:
		return false;
	}
}

void hard_history_answered(const struct locker_call *call)
{
	struct request *r = request_of(&call->lock);
	int was = sim_enter(SIM_WORLD);

	sim_note(r->node, "process %u, request %u: %s", r->lock.pid, r->number,
		 call->error == 0 ? "granted" : strerror(call->error));
	if (call->error == 0) {
		told(r);
	} else if (!fits_request(r, call)) {
		sim_fail("%s request %u of process %u on %s fails with '%s'",
			 call->error == EIO ? "HH5" : "HH4", r->number,
			 r->lock.pid, sim_name(r->node), strerror(call->error));
	}
	sim_leave(was);
}

void hard_history_freeing(uint32_t pid, uint64_t ino)
{
	int node = sim_enter(SIM_WORLD);

	for (struct request *r = hard.requests; r < requests_end(); r++) {
		if (r->lock.pid == pid && r->ino == ino && is_open(r)) {
			r->freed = hard.newest;
			sim_note(node, "process %u, request %u: is being freed",
				 pid, r->number);
		}
	}
	sim_leave(node);
}

void hard_history_closed(uint32_t pid)
{
	for (struct request *r = hard.requests; r < requests_end(); r++) {
		r->is_closed = r->is_closed || r->lock.pid == pid;
	}
}

uint32_t hard_history_change(uint32_t pid, struct buffer *data)
{
	uint64_t session = kv_session(sim_kv(sim_who()));
	int node = sim_enter(SIM_WORLD);
	uint32_t number = ++hard.change_count;

	CHECK(number <= CHANGES_MAX);
	hard.changes[number - 1] =
		(struct change){.node = node,
				.pid = pid,
				.session = session,
				.began_ns = sim_now(),
				.installs = hard.installs[node]};
	sim_note(node, "process %u, change %u: begins", pid, number);
	sim_leave(node);
	buffer_printf(data, CHANGE_PREFIX "%u", number);
	return number;
}

static void succeeded(const struct change *c, uint32_t number)
{
	if (c->applied == 0) {
		sim_fail("HH4 change %u of %s succeeds, but was never applied",
			 number, sim_name(c->node));
	}
	mark_hit(MARK_HARD_CHANGES);
	if (sim_now() - c->began_ns > sim_plan()->timeout_ms * SIM_MS) {
		mark_hit(MARK_HARD_CHANGES_LATE);
	}
	if (c->installs != hard.installs[c->node]) {
		mark_hit(MARK_HARD_CHANGES_SNAPSHOT);
	}
}

static void failed(struct change *c, uint32_t number, int error)
{
	c->has_failed = true;
	if (c->applied != 0 ||
	    (error != EIO && (error != ENOSPC || mark_hits(MARK_FULLS) == 0))) {
		sim_fail(
			"HH4 change %u of %s fails with '%s', and is%s applied",
			number, sim_name(c->node), strerror(error),
			c->applied != 0 ? "" : " not");
	}
	if (error == EIO && !may_have_lost_a_lock(c->pid)) {
		sim_fail("HH5 change %u of process %u on %s is fenced, but no "
			 "other node has wanted its locks",
			 number, c->pid, sim_name(c->node));
	}
	if (error == EIO) {
		mark_hit(MARK_HARD_CHANGES_FENCED);
	}
}

void hard_history_changed(uint32_t number, int error)
{
	struct change *c = &hard.changes[number - 1];
	int was = sim_enter(SIM_WORLD);

	sim_note(c->node, "process %u, change %u: %s", c->pid, number,
		 error == 0 ? "done" : strerror(error));
	if (error == 0) {
		succeeded(c, number);
	} else if (sim_state(c->node) != SIM_STOPPING) {
		failed(c, number, error);
	}
	sim_leave(was);
}

/* --- What the log shows --------------------------------------------------- */

struct search {
	const struct request *request;
	bool is_found;
};

static void match(void *context, uint64_t ino, const struct fs_lock *lock,
		  bool is_waiting)
{
	struct search *s = context;
	const struct request *r = s->request;

	s->is_found |=
		!is_waiting && ino == r->ino && lock->session == r->session &&
		lock->owner == r->lock.owner && lock->type == r->lock.type &&
		lock->first <= r->lock.first && lock->last >= r->lock.last;
}

/* state is nullptr if it cannot be read (sim_batch()). */
static void came_back(struct request *r, const struct kv_at *at,
		      struct kv_reader *state)
{
	struct search s = {.request = r};

	r->session = at->session;
	r->session_ended = NEVER;
	if (state != nullptr && fs_locks(state, match, &s) == 0 &&
	    !s.is_found) {
		sim_fail("HH3 a change of process %u on %s lands at %" PRIu64
			 ", but the lock of request %u is not held",
			 r->lock.pid, sim_name(r->node), at->index, r->number);
	}
	mark_hit(MARK_LOCKS_BACK);
	if (++r->returns == 2) {
		mark_hit(MARK_LOCKS_BACK_TWICE);
	}
	if (r->lock.flags & FS_LOCK_ONE_NODE) {
		mark_hit(MARK_LOCKS_BACK_ONE_NODE);
	}
}

static void change_applied(uint32_t number, const struct kv_at *at,
			   struct kv_reader *state)
{
	struct change *c = &hard.changes[number - 1];
	unsigned back = 0;

	if (c->applied != 0 || c->has_failed) {
		sim_fail("HH4 change %u of %s lands at %" PRIu64 ", but %s",
			 number, sim_name(c->node), at->index,
			 c->has_failed ? "has failed" : "has landed before");
	}
	c->applied = at->index;
	if (c->session != 0 && c->session != at->session) {
		mark_hit(MARK_HARD_CHANGES_RENEWED);
	}
	for (struct request *r = hard.requests; r < requests_end(); r++) {
		if (r->lock.pid != c->pid || !is_open(r)) {
			continue;
		}
		r->used = at->index;
		if (r->session != at->session) {
			came_back(r, at, state);
			back++;
		}
	}
	if (back > 1) {
		mark_hit(MARK_LOCKS_BACK_TOGETHER);
	}
}

static void request_applied(struct request *r, const struct kv_at *at,
			    bool waits)
{
	r->session = at->session;
	r->session_ended = NEVER;
	r->is_waiting = waits;
	r->wanted = at->index;
	r->held = waits ? NEVER : at->index;
}

/* Return the number of the change that writes this data, or 0. */
static uint32_t change_of(struct bytes data)
{
	size_t prefix = strlen(CHANGE_PREFIX);
	char text[32] = "";

	if (data.size <= prefix || data.size >= sizeof text ||
	    memcmp(data.data, CHANGE_PREFIX, prefix) != 0) {
		return 0;
	}
	memcpy(text, data.data, data.size);
	return (uint32_t)strtoul(text + prefix, nullptr, 10);
}

void hard_history_applied(int node, const struct kv_at *at,
			  struct bytes operation, struct bytes result)
{
	struct fs_result outcome;
	struct fs_lock lock;
	struct fs_op op;

	if (!sim_has_feature(FEATURE_HARD_MOUNTS) || at->index <= hard.newest) {
		return;
	}
	hard.newest = at->index;
	CHECK(fs_op_decode(operation, &op) == 0);
	CHECK(fs_result_decode(result, &outcome) == 0);
	if (outcome.error != 0) {
		return;
	}
	if (op.kind == FS_OP_WRITE && change_of(op.data) != 0) {
		change_applied(change_of(op.data), at, sim_batch(node));
	} else if (op.kind == FS_OP_LOCK) {
		CHECK(lock_decode(&op.data, &lock));
		if (lock.type != FS_UNLOCKED && lock.process[0] != '\0') {
			request_applied(request_of(&lock), at, outcome.waits);
		}
	}
}

void hard_history_session_ended(const struct kv_at *at)
{
	hard.newest = MAX(hard.newest, at->index);
	for (struct request *r = hard.requests; r < requests_end(); r++) {
		if (r->session != at->session || r->session_ended != NEVER) {
			continue;
		}
		r->session_ended = at->index;
		r->first_lost = MIN(r->first_lost, at->index);
		if (r->is_waiting) {
			r->is_waiting = false;
			r->wanted = at->index;
		}
		if (is_open(r)) {
			sim_note(r->node,
				 "process %u, request %u: its session ends",
				 r->lock.pid, r->number);
		}
	}
}

void hard_history_installed(int node)
{
	hard.installs[node]++;
}

/* --- Judging -------------------------------------------------------------- */

static void judge_pair(const struct request *former, const struct request *next)
{
	if (next->held <= former->used) {
		sim_fail("HH2 process %u on %s changes at %" PRIu64
			 " under request %u, but %s had request %u at %" PRIu64,
			 former->lock.pid, sim_name(former->node), former->used,
			 former->number, sim_name(next->node), next->number,
			 next->held);
	}
	if (next->held <= former->freed && next->held < former->session_ended) {
		sim_fail("HH1 request %u of %s and request %u of %s are both "
			 "held at %" PRIu64,
			 former->number, sim_name(former->node), next->number,
			 sim_name(next->node), next->held);
	}
}

void hard_history_judge(void)
{
	for (struct request *a = hard.requests; a < requests_end(); a++) {
		for (struct request *b = hard.requests; b < requests_end();
		     b++) {
			if (a->told != NEVER && b->held != NEVER &&
			    a->held <= b->held && exclude_each_other(a, b)) {
				judge_pair(a, b);
			}
		}
	}
}
