/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/lock_history.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "base/mem.h"
#include "fs/tree/lock/lock_record.h"
#include "fs/tree/tree.h"
#include "tests/sim/oracle.h"

enum { REQUESTS_MAX = 4096 };
constexpr uint64_t NEVER = UINT64_MAX;

struct request {
	int node;
	uint64_t ino;
	struct fs_lock lock;
	uint64_t session; /* in which it was last accepted; 0: none */
	uint64_t began_ns;
	bool is_excused;
	bool has_waited;
	uint64_t elections, installs; /* their counts when it began to wait */
	/* The newest applied index at each of these events, or NEVER. */
	raft_index granted, freed, session_ended;
	raft_index written; /* of its last write that took effect; 0: none */
};

static struct {
	struct request *at[REQUESTS_MAX];
	uint32_t count;
	raft_index newest; /* that any node has applied */
	uint64_t installs[SIM_NODES_MAX];
} requests;

void lock_history_begin(void)
{
	memset(&requests, 0, sizeof requests);
}

static struct request *request_of(uint64_t number)
{
	CHECK(number >= 1 && number <= requests.count);
	return requests.at[number - 1];
}

/* --- What clients see ----------------------------------------------------- */

uint32_t lock_history_request(int node, const struct locker_call *call)
{
	const struct fs_lock *lock = &call->lock;
	int was = sim_enter(SIM_WORLD);
	struct request *r = mem_zalloc(sizeof *r);

	CHECK(requests.count < REQUESTS_MAX);
	*r = (struct request){.node = node, .ino = call->ino, .lock = *lock};
	r->began_ns = sim_now();
	r->granted = r->freed = r->session_ended = NEVER;
	requests.at[requests.count++] = r;
	r->lock.pid = requests.count;
	sim_note(node,
		 "lock %u: owner %" PRIu64 " %s inode %" PRIu64
		 ", %s, %s %" PRIu64 "-%" PRIu64,
		 r->lock.pid, lock->owner,
		 call->may_wait ? "waits for" : "tries", call->ino,
		 lock->type == FS_SHARED ? "shared" : "exclusive",
		 lock->flags & FS_LOCK_FLOCK ? "flock" : "bytes", lock->first,
		 lock->last);
	sim_leave(was);
	return r->lock.pid;
}

static void granted(struct request *r)
{
	if (r->session == 0) {
		sim_fail("LH1 lock %u is granted, but was never applied",
			 r->lock.pid);
	}
	r->granted = requests.newest;
	mark_hit(r->lock.type == FS_SHARED ? MARK_LOCKS_SHARED
					   : MARK_LOCKS_EXCLUSIVE);
	if (!r->has_waited) {
		return;
	}
	mark_hit(MARK_WAITS);
	if (r->elections != mark_hits(MARK_ELECTIONS)) {
		mark_hit(MARK_WAITS_ELECTION);
	}
	if (r->installs != requests.installs[r->node]) {
		mark_hit(MARK_WAITS_SNAPSHOT);
	}
}

static bool has_lost_a_lock(uint64_t owner)
{
	for (uint32_t i = 0; i < requests.count; i++) {
		const struct request *r = requests.at[i];

		if (r->lock.owner == owner &&
		    (r->granted != NEVER || r->is_excused) &&
		    r->session_ended != NEVER) {
			return true;
		}
	}
	return false;
}

/* Count the error and return whether it fits the request (LH4). */
static bool accept_error(const struct request *r,
			 const struct locker_call *call)
{
	switch (call->error) {
	case EAGAIN:
		mark_hit(MARK_LOCKS_REFUSED);
		return !call->may_wait;
	case EINTR:
		mark_hit(MARK_LOCKS_INTERRUPTED);
		return call->interrupted_ms != 0;
	case EDEADLK:
		mark_hit(MARK_DEADLOCKS);
		return call->may_wait && (r->lock.flags & FS_LOCK_PROCESS);
	case EROFS:
	case ETIMEDOUT:
		mark_hit(MARK_LOCKS_TIMED_OUT);
		return true;
	case EIO:
		return has_lost_a_lock(r->lock.owner);
	case ENOTCONN:
		return sim_state(r->node) == SIM_STOPPING;
	default:
		return false;
	}
}

/* Rot may fail a request, but must not grant it. */
static bool is_excused(const struct request *r, int error)
{
	return sim_was_wrong(r->node, r->began_ns) ||
	       (sim_has_rot(r->node) && error == EIO);
}

void lock_history_answered(const struct locker_call *call)
{
	struct request *r = request_of(call->lock.pid);
	int was = sim_enter(SIM_WORLD);

	sim_note(r->node, "lock %u: %s", r->lock.pid,
		 call->error == 0 ? "granted" : strerror(call->error));
	if (is_excused(r, call->error)) {
		r->is_excused = true;
		mark_hit(MARK_EXCUSED);
	} else if (call->error == 0) {
		granted(r);
	} else if (!accept_error(r, call)) {
		sim_fail("LH4 lock %u of %s fails with '%s'", r->lock.pid,
			 sim_name(r->node), strerror(call->error));
	}
	sim_leave(was);
}

void lock_history_freeing(uint64_t owner)
{
	int was = sim_enter(SIM_WORLD);

	for (uint32_t i = 0; i < requests.count; i++) {
		struct request *r = requests.at[i];

		if (r->lock.owner == owner && r->granted != NEVER) {
			r->freed = requests.newest;
			sim_note(r->node, "lock %u: is being freed",
				 r->lock.pid);
		}
	}
	sim_leave(was);
}

/* --- What the log shows --------------------------------------------------- */

static void request_applied(struct request *r, uint64_t session, bool waits)
{
	if (r->has_waited && r->session != session) {
		mark_hit(MARK_WAITS_RENEWED);
	}
	r->session = session;
	r->session_ended = NEVER;
	if (waits && !r->has_waited) {
		r->has_waited = true;
		r->elections = mark_hits(MARK_ELECTIONS);
		r->installs = requests.installs[r->node];
	}
}

static void write_applied(struct request *r, raft_index index, int error)
{
	if (r->is_excused) {
		return;
	}
	if (error == 0) {
		r->written = index;
		mark_hit(MARK_LOCKED_WRITES);
	} else if (error == EIO && has_lost_a_lock(r->lock.owner)) {
		mark_hit(MARK_FENCED_WRITES);
	} else {
		sim_fail("LH3 a write under lock %u of %s fails with '%s'",
			 r->lock.pid, sim_name(r->node), strerror(error));
	}
}

void lock_history_applied(const struct kv_at *at, struct bytes operation,
			  struct bytes result)
{
	struct fs_result outcome;
	struct fs_lock lock;
	struct fs_op op;

	if (requests.count == 0 || at->index <= requests.newest) {
		return;
	}
	requests.newest = at->index;
	CHECK(fs_op_decode(operation, &op) == 0);
	CHECK(fs_result_decode(result, &outcome) == 0);
	if (op.kind == FS_OP_WRITE && op.atime_ns != 0) {
		write_applied(request_of((uint64_t)op.atime_ns), at->index,
			      outcome.error);
	} else if (op.kind == FS_OP_RELEASE) {
		mark_hit(MARK_RELEASES);
	} else if (op.kind == FS_OP_LOCK && outcome.error == 0) {
		CHECK(lock_decode(&op.data, &lock));
		if (lock.type == FS_UNLOCKED) {
			mark_hit(MARK_UNLOCKS);
		} else if (lock.pid != 0 && lock.process[0] == '\0') {
			/* It is not from run_client.h or hard_client.h. */
			request_applied(request_of(lock.pid), at->session,
					outcome.waits);
		}
	}
}

void lock_history_session_ended(const struct kv_at *at)
{
	requests.newest = MAX(requests.newest, at->index);
	for (uint32_t i = 0; i < requests.count; i++) {
		struct request *r = requests.at[i];

		if (r->session != at->session || r->session_ended != NEVER) {
			continue;
		}
		r->session_ended = at->index;
		if (r->granted != NEVER && r->freed == NEVER) {
			mark_hit(MARK_LOCKS_LOST);
			sim_note(r->node, "lock %u: its session ends",
				 r->lock.pid);
		}
	}
}

void lock_history_installed(int node)
{
	requests.installs[node]++;
}

/* --- Judging -------------------------------------------------------------- */

static bool exclude_each_other(const struct request *a, const struct request *b)
{
	const struct fs_lock *x = &a->lock;
	const struct fs_lock *y = &b->lock;

	return a->ino == b->ino && x->owner != y->owner &&
	       (x->flags & FS_LOCK_FLOCK) == (y->flags & FS_LOCK_FLOCK) &&
	       MAX(x->first, y->first) <= MIN(x->last, y->last) &&
	       !(x->type == FS_SHARED && y->type == FS_SHARED);
}

/* Return an index at which the lock was already held. */
static raft_index held_from(const struct request *r)
{
	return MIN(r->granted, r->session_ended - 1);
}

static void judge_pair(const struct request *former, const struct request *next)
{
	raft_index index = held_from(next);

	if (index <= former->freed && index < former->session_ended) {
		sim_fail("LH1 lock %u of %s and lock %u of %s are both held at "
			 "%" PRIu64,
			 former->lock.pid, sim_name(former->node),
			 next->lock.pid, sim_name(next->node), index);
	}
	if (index <= former->written) {
		sim_fail("LH2 %s writes under lock %u at %" PRIu64
			 ", but %s had lock %u at %" PRIu64,
			 sim_name(former->node), former->lock.pid,
			 former->written, sim_name(next->node), next->lock.pid,
			 index);
	}
}

void lock_history_judge(void)
{
	for (uint32_t i = 0; i < requests.count; i++) {
		for (uint32_t j = 0; j < requests.count; j++) {
			const struct request *a = requests.at[i];
			const struct request *b = requests.at[j];

			if (a->granted != NEVER && b->granted != NEVER &&
			    held_from(a) <= held_from(b) &&
			    exclude_each_other(a, b)) {
				judge_pair(a, b);
			}
		}
	}
}
