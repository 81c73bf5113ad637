/* SPDX-License-Identifier: Apache-2.0 */
/* lock_rules.h - which locks conflict, and who is granted what.
 *
 *   LK1  No two held locks conflict.
 *   LK2  A request that does not wait is granted unless a held lock conflicts.
 *        So F_SETLK agrees with F_GETLK, as POSIX demands.
 *   LK3  A request that may wait also yields to older waiting requests that it
 *        conflicts with. It yields for as long as the older one had waited when
 *        it came, and for at least LIMIT_YIELD_MS. It does not yield to a
 *        request that waits for its own owner.
 *   LK4  A granted lock keeps its ticket and overlays the earlier locks of its
 *        owner. They are merged when the owner next gains or frees a range.
 *        Until then, withdrawing the request leaves the owner what it had.
 *        Only a downgrade is final at once, because others may be granted.
 *
 * Why LK3 has a time limit: without yielding, readers that overlap keep a
 * writer out forever. With a strict queue, a script under `flock -s` that calls
 * another one hangs forever once a writer waits between the two. With LK3
 * readers yield longer and longer, until all present lock owners have finished. The
 * nested script is only delayed. */
#ifndef FS_TREE_LOCK_LOCK_RULES_H
#define FS_TREE_LOCK_LOCK_RULES_H

#include "fs/tree/lock/lock_record.h"

bool lock_same_owner(const struct fs_lock *a, const struct fs_lock *b);
/* Does a keep b out? Only FS_LOCK_LOCAL_RANGE makes the order matter, and no held lock
 * has that flag. */
bool lock_conflicts(const struct fs_lock *a, const struct fs_lock *b);
/* Return the first held lock that conflicts with `wanted`, or nullptr. */
const struct fs_lock *lock_blocker(const struct lock_table *t,
				   const struct fs_lock *wanted);
/* Must a request wait if the first older_count waiting requests are older? */
bool lock_must_wait(const struct lock_table *t, const struct fs_lock *wanted,
		    size_t older_count, uint64_t now_ns);

/* Lower to `type` what the owner of range has within it. Return whether anything
 * was stronger. range must not lie in the list. */
bool lock_weaken(struct lock_list *held, const struct fs_lock *range,
		 enum fs_lock_type type);

/* The lock begins to wait, is granted or is lost now. */
void lock_stamp(struct fs_lock *lock, const struct kv_at *at);

/* The locks that the next three functions take must not lie in t->held. */

/* Merge the locks of this lock's owner (LK4). */
void lock_merge(struct lock_table *t, const struct fs_lock *owner);
/* Free a range of its owner's locks. */
void lock_unlock(struct lock_table *t, const struct fs_lock *range);
/* Grant a lock that has no blocker. Return whether that downgraded another. */
bool lock_grant(struct lock_table *t, const struct fs_lock *wanted,
		const struct kv_at *at);
/* Grant all requests that need not wait any more. Return whether there were
 * any. */
bool lock_grant_waiting(struct lock_table *t, const struct kv_at *at);

/* lock_deadlock.c: may `wanted` begin to wait for the file of t? -EDEADLK: a
 * lock owner that it would wait for waits, directly or not, for its owner. */
[[nodiscard]] int lock_check_deadlock(struct kv_reader *r,
				      const struct lock_summary *s,
				      const struct lock_table *t,
				      const struct fs_lock *wanted);

#endif
