/* SPDX-License-Identifier: Apache-2.0 */
/* op_lock.c - the operations on locks (lock.h), and the end of a session.
 *
 * Each of them changes the table of a file in memory, grants what can be
 * granted then, and stages the table. */
#include <errno.h>

#include "fs/tree/change.h"
#include "fs/tree/lock/dormant.h"
#include "fs/tree/lock/lock_limits.h"
#include "fs/tree/lock/lock_rules.h"
#include "fs/tree/lock/op_run.h"

typedef bool (*lock_matches)(const struct fs_lock *a, const struct fs_lock *b);

static bool same_session(const struct fs_lock *a, const struct fs_lock *b)
{
	return a->session == b->session;
}

static bool same_handle(const struct fs_lock *a, const struct fs_lock *b)
{
	return same_session(a, b) && a->handle == b->handle;
}

static bool same_ticket(const struct fs_lock *a, const struct fs_lock *b)
{
	return same_session(a, b) && a->ticket == b->ticket;
}

static bool has(const struct lock_list *list, lock_matches matches,
		const struct fs_lock *like)
{
	for (size_t i = 0; i < list->count; i++) {
		if (matches(&list->at[i], like)) {
			return true;
		}
	}
	return false;
}

static void remove_all(struct lock_table *t, lock_matches matches,
		       const struct fs_lock *like)
{
	struct lock_list *lists[] = {&t->held, &t->waiting};

	for (size_t n = 0; n < COUNT_OF(lists); n++) {
		for (size_t i = 0; i < lists[n]->count; i++) {
			if (matches(&lists[n]->at[i], like)) {
				lists[n]->at[i].type = FS_UNLOCKED;
			}
		}
		lock_list_compact(lists[n]);
	}
}

static int grant_and_put(struct change *c, struct lock_table *t,
			 struct lock_summary *s)
{
	(void)lock_grant_waiting(t, c->at);
	lock_table_put(c->b, t, s);
	notification_add_locks(c, t->ino);
	return dormant_defeat(c, t);
}

/* --- Operations ----------------------------------------------------------- */

static int enqueue(struct change *c, struct lock_table *t,
		   const struct lock_summary *s, const struct fs_lock *lock)
{
	int rc = lock_check_deadlock(c->r, s, t, lock);

	if (rc == 0) {
		rc = lock_limits_check_wait(t, s, lock);
	}
	if (rc != 0) {
		return rc;
	}
	if (lock->flags & FS_LOCK_FLOCK) {
		/* As flock(2) says, a conversion first removes the old lock. So
		 * two readers that both upgrade do not wait for each other. */
		lock_unlock(t, lock);
	}
	lock_list_add(&t->waiting, *lock);
	return 0;
}

static int acquire(struct change *c, struct lock_table *t,
		   const struct lock_summary *s, const struct fs_lock *lock)
{
	bool may_wait = (c->op->flags & FS_WAIT) != 0;

	if (has(&t->held, same_ticket, lock) ||
	    has(&t->waiting, same_ticket, lock)) {
		return 0;
	}
	if (lock_must_wait(t, lock, may_wait ? t->waiting.count : 0,
			   kv_at_stamp_ns(c->at))) {
		return may_wait ? enqueue(c, t, s, lock) : -EAGAIN;
	}
	(void)lock_grant(t, lock, c->at);
	return 0;
}

static int change_table(struct change *c, struct lock_table *t,
			const struct lock_summary *s,
			const struct fs_lock *lock)
{
	int rc = 0;

	if (c->op->kind == FS_OP_DEFEAT) {
		if (lock_blocker(t, lock) == nullptr) {
			lock_list_add(&t->granted, *lock); /* but not to held */
		}
		return 0;
	}
	if (op_run_on_request(c, t, lock)) {
		return 0;
	}
	if (c->op->kind == FS_OP_WITHDRAW) {
		remove_all(t, same_ticket, lock);
	} else if (c->op->kind == FS_OP_RELEASE) {
		remove_all(t, same_handle, lock);
	} else if (c->op->kind == FS_OP_LOCK && lock->type == FS_UNLOCKED) {
		lock_unlock(t, lock);
	} else if (c->op->kind == FS_OP_LOCK) {
		rc = acquire(c, t, s, lock);
	}
	return rc == 0 ? lock_limits_check_count(t, s, lock) : rc;
}

static int decode_request(const struct change *c, const struct lock_summary *s,
			  struct fs_lock *lock)
{
	struct bytes rest = c->op->data;

	if (!lock_decode(&rest, lock) || rest.size > 0 || lock->ticket == 0 ||
	    lock->has_account || lock->clock_ns != 0 ||
	    (lock->flags & FS_LOCK_RUN) ||
	    ((lock->flags & FS_LOCK_LOCAL_RANGE) &&
	     c->at->level < FS_LEVEL_HARD_MOUNTS)) {
		return -EINVAL;
	}
	lock->session = c->at->session;
	lock_stamp(lock, c->at);
	if (c->at->level >= FS_LEVEL_CONDITIONS) {
		lock->uid = ledger_admit(&s->accounts, c->op->uid);
		lock->has_account = true;
	}
	return 0;
}

int op_lock(struct change *c)
{
	CLEANUP(lock_summary_deinit) struct lock_summary summary = {};
	CLEANUP(lock_table_deinit) struct lock_table table = {};
	struct fs_lock lock = {};
	int rc = lock_summary_get(c->r, &summary);

	if (rc == 0 && c->op->kind != FS_OP_GRANT) {
		rc = decode_request(c, &summary, &lock);
	}
	if (rc == 0) {
		rc = lock_table_get(c->r, c->op->ino, &table);
	}
	if (rc == 0) {
		rc = change_table(c, &table, &summary, &lock);
	}
	if (rc == 0) {
		rc = op_run_put_loss(c, &table);
	}
	if (rc != 0) {
		return rc;
	}
	rc = grant_and_put(c, &table, &summary);
	lock_summary_put(c->b, &summary);
	c->result->session = c->at->session;
	c->result->waits = has(&table.waiting, same_ticket, &lock);
	c->result->holds = has(&table.held, lock_same_owner, &lock);
	return rc;
}

/* --- The end of a session ------------------------------------------------- */

struct session_locks {
	struct fs_lock like;
	struct buffer inos; /* of the files with locks of the session */
};

static void collect(void *context, struct lock_table *t)
{
	struct session_locks *e = context;

	if (has(&t->held, same_session, &e->like) ||
	    has(&t->waiting, same_session, &e->like)) {
		put_le64(buffer_reserve(&e->inos, sizeof t->ino), t->ino);
		buffer_grow(&e->inos, sizeof t->ino);
	}
}

int op_lock_end_session(struct change *c)
{
	struct session_locks e = {.like.session = c->at->session};
	CLEANUP(lock_summary_deinit) struct lock_summary summary = {};
	int rc = lock_summary_get(c->r, &summary);

	if (rc == 0 && summary.count > 0) {
		rc = lock_table_each(c->r, collect, &e);
	}
	for (size_t at = 0; at < e.inos.size && rc == 0;
	     at += sizeof(uint64_t)) {
		struct lock_table table = {};

		rc = lock_table_get(c->r, get_le64(e.inos.data + at), &table);
		if (rc == 0) {
			rc = dormant_keep(c, &table);
		}
		if (rc == 0) {
			op_run_on_session_end(c, &table);
			rc = op_run_put_loss(c, &table);
		}
		if (rc == 0) {
			remove_all(&table, same_session, &e.like);
			rc = grant_and_put(c, &table, &summary);
		}
		lock_table_deinit(&table);
	}
	if (rc == 0 && e.inos.size > 0) {
		lock_summary_put(c->b, &summary);
	}
	buffer_deinit(&e.inos);
	return rc;
}

/* --- The end of yielding -------------------------------------------------- */

static void gc_file(const struct kv_gc *t, uint64_t ino)
{
	struct fs_op op = {.kind = FS_OP_GRANT, .ino = ino};
	struct kv_at at = {.time_ns = t->now_ns};
	CLEANUP(buffer_deinit) struct buffer operation = {};
	CLEANUP(lock_table_deinit) struct lock_table table = {};

	if (lock_table_get(t->reader, ino, &table) == 0 &&
	    lock_grant_waiting(&table, &at)) {
		fs_op_encode(&op, &operation);
		t->propose(t, buffer_bytes(&operation));
	}
}

/* Errors are ignored, as in orphan_gc(). */
void op_lock_gc(const struct kv_gc *t)
{
	CLEANUP(lock_summary_deinit) struct lock_summary summary = {};

	if (lock_summary_get(t->reader, &summary) == 0) {
		for (size_t i = 0; i < summary.contended_count; i++) {
			gc_file(t, summary.contended[i]);
		}
	}
}
