/* SPDX-License-Identifier: Apache-2.0 */
/* lock_limits.h - decides whether there is room for another lock.
 *
 * There are three limits: the locks of the tree, the locks of one file, and the
 * files for which requests wait (base/limits.h). Reading a file is enough to lock
 * it, so any user can reach them. From FS_LEVEL_CONDITIONS on, each limit
 * therefore has two reserves beyond it.
 *
 *   LL1  A user who has few may use the first reserve.
 *   LL2  Root may use both, as long as its own part is within the limit. So no
 *        user can take the second reserve, and root alone takes neither.
 *   LL3  LEDGER_LOCKS counts the locks and the waiting requests that have an
 *        account. Those from a lower level have none. */
#ifndef FS_TREE_LOCK_LOCK_LIMITS_H
#define FS_TREE_LOCK_LOCK_LIMITS_H

#include "fs/tree/lock/lock_record.h"

/* The two checks return 0 or -ENOLCK. t is changed in memory only, and s is as
 * it was read. */

/* The request has changed t. Is there room for what it has added? */
[[nodiscard]] int lock_limits_check_count(const struct lock_table *t,
					  const struct lock_summary *s,
					  const struct fs_lock *request);
/* May the request begin to wait for the file of t? */
[[nodiscard]] int lock_limits_check_wait(const struct lock_table *t,
					 const struct lock_summary *s,
					 const struct fs_lock *request);
/* Are so many locks of one file and of the tree within the limits with both
 * reserves? */
bool lock_limits_hold(uint64_t file_count, uint64_t tree_count);

#endif
