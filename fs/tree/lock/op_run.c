/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/lock/op_run.h"

#include <string.h>
#include <sys/param.h>

#include "fs/tree/lock/dormant.h"
#include "fs/tree/lock/lock_rules.h"
#include "fs/tree/lock/run_record.h"
#include "fs/tree/records/key.h"

enum { EXPIRIES_MAX = 1024 }; /* that one round proposes */

static_assert(LIMIT_RUN_DELAY_MS +
			      LIMIT_RUN_DELAY_MS / LIMIT_RUN_DRIFT_DIVISOR <
		      KV_TIMERS_WAIT_MS_MAX,
	      "kv can time every delay");

/* No clock takes a fence beyond this, so it stays below 2^53. */
static const uint64_t fence_by_time_max = 3ULL << 51;

/* The lock of a run shows that its record exists (RU1). */
static int get_run(struct change *c, uint64_t ino, struct fs_run *run)
{
	int rc = fs_run_get(c->r, ino, run);

	return rc == -ENOENT ? -EUCLEAN : rc;
}

/* --- The cooldown --------------------------------------------------------- */

/* The cluster clock stands still while all nodes are off, so a daily job could be
 * skipped. Therefore the wall clock may shorten a cooldown, but never lengthen it. */
static bool is_cooling(const struct change *c, struct run_time began)
{
	uint64_t now_ns = c->at->time_ns;
	uint64_t stamp_ns =
		began.clock_ns != 0 ? began.clock_ns : began.time_ns;

	return age_of_ms(kv_at_stamp_ns(c->at), stamp_ns) <
		       c->op->cooldown_ms &&
	       (now_ns < began.time_ns ||
		(now_ns - began.time_ns) / 1000000 < c->op->cooldown_ms);
}

/* Does the cooldown of the last run apply? That of a reader holds back only other readers (RU5). */
static bool holds_back(const struct change *c, struct run_begin last)
{
	if (last.reader.time_ns != 0 && (c->op->flags & FS_BY_READER)) {
		return is_cooling(c, last.reader);
	}
	return (last.reader.time_ns == 0 || last.writer.time_ns != 0) &&
	       is_cooling(c, last.writer);
}

static int require_cooled(struct change *c, struct run_begin *last)
{
	int rc = run_get_begin(c->r, c->op->ino, last);

	if (rc == 0 && holds_back(c, *last)) {
		return -EALREADY;
	}
	return rc == -ENOENT ? 0 : rc;
}

static bool is_about_to_begin(const struct change *c,
			      const struct lock_table *t)
{
	const struct fs_lock *own =
		run_find_own(t, c->at->session, c->op->handle);

	for (size_t i = 0; i < t->held.count && own == nullptr; i++) {
		const struct fs_lock *lock = &t->held.at[i];

		if (lock->type == FS_EXCLUSIVE &&
		    (lock->flags & (FS_LOCK_FLOCK | FS_LOCK_RUN)) ==
			    FS_LOCK_FLOCK &&
		    age_of_ms(kv_at_stamp_ns(c->at), fs_lock_stamp_ns(lock)) <
			    MIN(c->op->cooldown_ms, LIMIT_RUN_GRANT_MS)) {
			return true;
		}
	}
	return false;
}

static int check(struct change *c, const struct lock_table *t)
{
	if ((c->op->flags & FS_OR_GRANT) && is_about_to_begin(c, t)) {
		return -EALREADY;
	}
	return require_cooled(c, &(struct run_begin){});
}

/* --- The begin ------------------------------------------------------------ */

/* A waiting request of the owner would replace the armed lock when it is
 * granted. */
static bool has_waiting(const struct lock_table *t, const struct fs_lock *owner)
{
	for (size_t i = 0; i < t->waiting.count; i++) {
		if (lock_same_owner(&t->waiting.at[i], owner)) {
			return true;
		}
	}
	return false;
}

/* The lock owner may rely on the longer delay already. */
static int begin_again(struct change *c)
{
	struct fs_run run;
	int rc = get_run(c, c->op->ino, &run);

	if (rc == 0) {
		run.delay_ms = MAX(run.delay_ms, c->op->delay_ms);
		run_put(c->b, c->op->ino, &run);
		c->result->run_fence = run.fence;
	}
	return rc;
}

/* The log index would do within one cluster. The time lets the fence rise also in
 * a cluster that is made from an older backup. */
static int begin_anew(struct change *c)
{
	const struct fs_op *op = c->op;
	struct fs_run run = {.session = c->at->session,
			     .delay_ms = op->delay_ms};
	struct run_time now = {c->at->time_ns, c->at->clock_ns};
	struct run_begin last;
	int rc = require_cooled(c, &last);

	if (rc == 0) {
		rc = run_get_last_fence(c->r, &run.fence);
	}
	if (rc != 0) {
		return rc;
	}
	run.fence = MAX(run.fence + 1,
			MIN(c->at->time_ns / 1000, fence_by_time_max));
	if (op->data.size > 0) {
		memcpy(run.command, op->data.data, op->data.size);
	}
	run_put(c->b, op->ino, &run);
	if (op->flags & FS_BY_READER) {
		last.reader = now;
	} else {
		last = (struct run_begin){.writer = now};
	}
	run_put_begin(c->b, op->ino, last, run.fence);
	c->result->run_fence = run.fence;
	return 0;
}

/* The grant is merged first, so that its ticket can no longer withdraw it. */
static void arm(struct lock_table *t, struct fs_lock own)
{
	lock_unlock(t, &own);
	own.flags |= FS_LOCK_RUN;
	own.ticket = 0;
	lock_list_add(&t->held, own);
}

static int begin(struct change *c, struct lock_table *t)
{
	const struct fs_op *op = c->op;
	const struct fs_lock *own = run_find_own(t, c->at->session, op->handle);
	int rc;

	if (op->delay_ms > LIMIT_RUN_DELAY_MS ||
	    op->data.size > LIMIT_RUN_COMMAND_BYTES) {
		return -EINVAL;
	}
	if (own == nullptr || own->type != FS_EXCLUSIVE || own->first != 0 ||
	    own->last != FS_LOCK_END || has_waiting(t, own)) {
		return -ENOLCK;
	}
	rc = run_require_name(c->r, op->ino);
	if (rc == 0) {
		rc = own->flags & FS_LOCK_RUN ? begin_again(c) : begin_anew(c);
	}
	if (rc == 0) {
		arm(t, *own);
	}
	return rc;
}

/* --- The end -------------------------------------------------------------- */

/* Handles are unique only within a session, and a lost lock has none. */
static bool is_ended(const struct change *c, const struct fs_lock *lock,
		     const struct fs_run *run)
{
	const struct fs_op *op = c->op;

	if (op->kind == FS_OP_RUN_EXPIRE) {
		return run->lost_index != 0 &&
		       run->lost_index == op->lost_index &&
		       run->delay_ms == op->delay_ms;
	}
	return lock->handle == op->handle && (run->session == c->at->session ||
					      run->session == op->run_session);
}

static int end(struct change *c, struct lock_table *t)
{
	struct fs_lock *lock = run_find_lock(t);
	struct fs_run run;
	int rc = lock != nullptr ? get_run(c, t->ino, &run) : 0;

	if (rc == 0 && lock != nullptr && is_ended(c, lock, &run)) {
		run_remove(c->b, t->ino);
		lock->type = FS_UNLOCKED;
		lock_list_compact(&t->held);
	}
	while (rc == 0 && c->op->kind == FS_OP_RUN_END &&
	       (lock = run_find_own(t, c->at->session, c->op->handle)) !=
		       nullptr) {
		lock->type = FS_UNLOCKED;
		lock_list_compact(&t->held);
	}
	return rc;
}

/* --- The operations ------------------------------------------------------- */

static int change_table(struct change *c, struct lock_table *t)
{
	CLEANUP(lock_summary_deinit) struct lock_summary summary = {};
	int rc = lock_summary_get(c->r, &summary);

	if (rc == 0) {
		rc = c->op->kind == FS_OP_RUN_BEGIN ? begin(c, t) : end(c, t);
	}
	if (rc != 0) {
		return rc;
	}
	(void)lock_grant_waiting(t, c->at);
	lock_table_put(c->b, t, &summary);
	lock_summary_put(c->b, &summary);
	notification_add_locks(c, t->ino);
	c->result->session = c->at->session;
	c->result->holds =
		run_find_own(t, c->at->session, c->op->handle) != nullptr;
	return dormant_defeat(c, t);
}

int op_run(struct change *c)
{
	CLEANUP(lock_table_deinit) struct lock_table table = {};
	int rc = lock_table_get(c->r, c->op->ino, &table);

	return rc != 0				? rc
	       : c->op->kind == FS_OP_RUN_CHECK ? check(c, &table)
						: change_table(c, &table);
}

/* --- The loss ------------------------------------------------------------- */

static void lose(const struct change *c, struct fs_lock *lock)
{
	lock->session = 0;
	lock_stamp(lock, c->at);
}

bool op_run_on_request(const struct change *c, struct lock_table *t,
		       const struct fs_lock *request)
{
	struct fs_lock *lock = run_find_lock(t);
	enum fs_op_kind kind = c->op->kind;

	if (lock == nullptr || lock->session != c->at->session) {
		return false;
	}
	if (kind == FS_OP_LOCK && lock_same_owner(lock, request)) {
		if (request->type == FS_EXCLUSIVE) {
			return true;
		}
		lose(c, lock);
	} else if (kind == FS_OP_RELEASE && lock->handle == request->handle) {
		lose(c, lock);
	}
	return false;
}

void op_run_on_session_end(const struct change *c, struct lock_table *t)
{
	struct fs_lock *lock = run_find_lock(t);

	if (lock != nullptr && lock->session == c->at->session) {
		lose(c, lock);
	}
}

int op_run_put_loss(struct change *c, const struct lock_table *t)
{
	const struct fs_lock *lock = run_find_lock(t);
	struct fs_run run;
	int rc;

	if (lock == nullptr || !fs_lock_is_lost(lock)) {
		return 0;
	}
	rc = get_run(c, t->ino, &run);
	if (rc == 0 && run.lost_index == 0) {
		run.lost_index = c->at->index;
		run_put(c->b, t->ino, &run);
	}
	return rc;
}

/* --- The end of a delay (RU2) --------------------------------------------- */

struct search {
	struct kv_timers *timers;
	size_t proposed_count;
};

static void propose_expiry(struct search *s, uint64_t ino,
			   const struct fs_run *run)
{
	struct fs_op op = {.kind = FS_OP_RUN_EXPIRE,
			   .ino = ino,
			   .lost_index = run->lost_index,
			   .delay_ms = run->delay_ms};
	CLEANUP(buffer_deinit) struct buffer operation = {};

	fs_op_encode(&op, &operation);
	s->timers->propose(s->timers, buffer_bytes(&operation));
	s->proposed_count++;
}

static bool on_run(void *context, struct bytes key, struct bytes value)
{
	struct search *s = context;
	struct fs_run run;

	if (run_decode(value, &run) == 0 && run.lost_index != 0 &&
	    s->timers->has_passed(s->timers, run.lost_index,
				  fs_run_wait_ms(run.delay_ms))) {
		propose_expiry(s, key_first(key), &run);
	}
	return s->proposed_count < EXPIRIES_MAX;
}

/* Errors are ignored, as in orphan_gc(). */
void op_run_timers(struct kv_timers *t)
{
	struct search s = {.timers = t};
	struct key key;
	struct bytes prefix = key_all(&key, KEY_RUN);

	(void)!kv_scan(t->reader, prefix, prefix, on_run, &s);
}
