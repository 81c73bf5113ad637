/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/lock/lock_rules.h"

static bool same_kind(const struct fs_lock *a, const struct fs_lock *b)
{
	return ((a->flags ^ b->flags) & FS_LOCK_FLOCK) == 0;
}

static bool overlaps(const struct fs_lock *a, const struct fs_lock *b)
{
	return a->first <= b->last && b->first <= a->last;
}

bool lock_same_owner(const struct fs_lock *a, const struct fs_lock *b)
{
	return a->owner == b->owner && a->session == b->session &&
	       same_kind(a, b);
}

bool lock_conflicts(const struct fs_lock *a, const struct fs_lock *b)
{
	if (fs_lock_is_node_lock(a) && (b->flags & FS_LOCK_LOCAL_RANGE) &&
	    a->session != b->session) {
		return true;
	}
	if (!same_kind(a, b) || !overlaps(a, b) || lock_same_owner(a, b)) {
		return false;
	}
	return a->type == FS_EXCLUSIVE || b->type == FS_EXCLUSIVE ||
	       (((a->flags | b->flags) & FS_LOCK_ONE_NODE) &&
		a->session != b->session);
}

const struct fs_lock *lock_blocker(const struct lock_table *t,
				   const struct fs_lock *wanted)
{
	for (size_t i = 0; i < t->held.count; i++) {
		if (lock_conflicts(&t->held.at[i], wanted)) {
			return &t->held.at[i];
		}
	}
	return nullptr;
}

/* --- Fairness (LK3) ------------------------------------------------------- */

/* Before the cluster clock has started, now_ns can go back. The time then counts as
 * over. */
static bool has_yielded(const struct fs_lock *wanted,
			const struct fs_lock *older, uint64_t now_ns)
{
	uint64_t wanted_ns = age_stamp_ns(now_ns, fs_lock_stamp_ns(wanted));
	uint64_t older_ns = age_stamp_ns(now_ns, fs_lock_stamp_ns(older));
	uint64_t yield_ns = LIMIT_YIELD_MS * 1000000ULL;

	if (wanted_ns > older_ns + yield_ns) {
		yield_ns = wanted_ns - older_ns;
	}
	return now_ns < wanted_ns || now_ns - wanted_ns >= yield_ns;
}

static bool waits_for_owner(const struct lock_table *t,
			    const struct fs_lock *waiting,
			    const struct fs_lock *owner)
{
	for (size_t i = 0; i < t->held.count; i++) {
		if (lock_same_owner(&t->held.at[i], owner) &&
		    lock_conflicts(&t->held.at[i], waiting)) {
			return true;
		}
	}
	return false;
}

bool lock_must_wait(const struct lock_table *t, const struct fs_lock *wanted,
		    size_t older_count, uint64_t now_ns)
{
	if (lock_blocker(t, wanted) != nullptr) {
		return true;
	}
	for (size_t i = 0; i < older_count; i++) {
		const struct fs_lock *older = &t->waiting.at[i];

		if (older->type != FS_UNLOCKED &&
		    lock_conflicts(older, wanted) &&
		    !has_yielded(wanted, older, now_ns) &&
		    !waits_for_owner(t, older, wanted)) {
			return true;
		}
	}
	return false;
}

/* --- The ranges of one owner ---------------------------------------------- */

/* Narrow lock i to its overlap with range. The rest becomes separate locks. */
static void split(struct lock_list *held, size_t i, const struct fs_lock *range)
{
	struct fs_lock before = held->at[i];
	struct fs_lock after = held->at[i];

	if (before.first < range->first) {
		before.last = range->first - 1;
		held->at[i].first = range->first;
		lock_list_add(held, before);
	}
	if (after.last > range->last) {
		after.first = range->last + 1;
		held->at[i].last = range->last;
		lock_list_add(held, after);
	}
}

bool lock_weaken(struct lock_list *held, const struct fs_lock *range,
		 enum fs_lock_type type)
{
	bool has_changed = false;

	for (size_t i = 0; i < held->count; i++) {
		if (lock_same_owner(&held->at[i], range) &&
		    overlaps(&held->at[i], range) && held->at[i].type > type) {
			split(held, i, range);
			held->at[i].type = type;
			has_changed = true;
		}
	}
	if (has_changed) {
		lock_list_compact(held);
	}
	return has_changed;
}

/* Locks of different handles stay apart, because FS_OP_RELEASE frees one. */
static bool can_join(const struct fs_lock *a, const struct fs_lock *b)
{
	return lock_same_owner(a, b) && a->type == b->type &&
	       a->handle == b->handle &&
	       ((a->flags ^ b->flags) & FS_LOCK_ONE_NODE) == 0 &&
	       (a->last + 1 == b->first || b->last + 1 == a->first);
}

/* Replace by lock what its owner holds in its range. */
static void replace(struct lock_list *held, struct fs_lock lock)
{
	(void)lock_weaken(held, &lock, FS_UNLOCKED);
	for (size_t i = 0; i < held->count; i++) {
		struct fs_lock *other = &held->at[i];

		if (can_join(other, &lock)) {
			lock.first = other->first < lock.first ? other->first
							       : lock.first;
			lock.last = other->last > lock.last ? other->last
							    : lock.last;
			other->type = FS_UNLOCKED;
		}
	}
	lock_list_compact(held);
	lock.ticket = 0;
	lock_list_add(held, lock);
}

/* An owner has at most one ticket, but a defeat may have split its lock. */
void lock_merge(struct lock_table *t, const struct fs_lock *owner)
{
	for (size_t i = 0; i < t->held.count;) {
		if (t->held.at[i].ticket != 0 &&
		    lock_same_owner(&t->held.at[i], owner)) {
			replace(&t->held, t->held.at[i]);
			i = 0;
		} else {
			i++;
		}
	}
}

void lock_unlock(struct lock_table *t, const struct fs_lock *range)
{
	lock_merge(t, range);
	(void)lock_weaken(&t->held, range, FS_UNLOCKED);
}

/* --- Granting ------------------------------------------------------------- */

void lock_stamp(struct fs_lock *lock, const struct kv_at *at)
{
	lock->since_ns = at->time_ns;
	lock->clock_ns = at->clock_ns;
}

bool lock_grant(struct lock_table *t, const struct fs_lock *wanted,
		const struct kv_at *at)
{
	struct fs_lock granted = *wanted;
	bool has_downgraded;

	lock_merge(t, wanted);
	has_downgraded = lock_weaken(&t->held, wanted, wanted->type);
	lock_stamp(&granted, at);
	lock_list_add(&t->granted, granted);
	/* A node that takes a node lock later finds this lock in the state. */
	granted.flags &= ~(uint32_t)FS_LOCK_LOCAL_RANGE;
	lock_list_add(&t->held, granted);
	return has_downgraded;
}

bool lock_grant_waiting(struct lock_table *t, const struct kv_at *at)
{
	size_t count = t->waiting.count;
	bool has_downgraded;

	do { /* a downgrade may unblock an older request */
		has_downgraded = false;
		for (size_t i = 0; i < t->waiting.count && !has_downgraded;
		     i++) {
			struct fs_lock *wanted = &t->waiting.at[i];

			if (!lock_must_wait(t, wanted, i, kv_at_stamp_ns(at))) {
				has_downgraded = lock_grant(t, wanted, at);
				wanted->type = FS_UNLOCKED;
			}
		}
		lock_list_compact(&t->waiting);
	} while (has_downgraded);
	return t->waiting.count < count;
}
