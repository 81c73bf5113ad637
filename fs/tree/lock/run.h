/* SPDX-License-Identifier: Apache-2.0 */
/* run.h - runs: commands that are protected by a flock(2) lock with a delay.
 *
 * The owner of an exclusive flock(2) lock begins a run, which arms the lock:
 *
 *   held --RUN_BEGIN--> armed --RUN_END-----------------------------> free
 *                         |                                            ^
 *                         `--any other end--> lost --RUN_END, RUN_EXPIRE'
 *
 * A lost lock stays in the table, but belongs to no session. So it conflicts with
 * every flock(2) lock, and it counts against the limits as before.
 *
 *   RU1  A file has the record of a run exactly if one of its held locks has
 *        FS_LOCK_RUN. That is an exclusive flock(2) lock without a ticket. Its
 *        session is that of the run, or 0 if the run is lost.
 *   RU2  The leader proposes RUN_EXPIRE only when the delay has passed on its
 *        monotonic clock since it applied the entry that lost the lock.
 *   RU3  The fence of a run is above those of all earlier runs.
 *   RU4  A file keeps the time of its last RUN_BEGIN until it is purged.
 *   RU5  A RUN_BEGIN with FS_BY_READER counts only for the cooldown of operations
 *        with that flag. It marks a user who may not write the file.
 *
 * Say that a lock owner starts a linearizable read at the time t, and finds its lock
 * armed. Then no node had applied the loss by t. By RU2, nobody else gets the
 * lock before t plus the delay, unless the owner ends the run. This depends on no
 * session timeout and on no wall clock.
 *
 * The operations have `ino`:
 *
 *   FS_OP_RUN_CHECK   Change nothing. EALREADY: a run began within cooldown_ms.
 *                     With FS_OR_GRANT also if an exclusive flock(2) lock of
 *                     another `handle` was granted just now.
 *   FS_OP_RUN_BEGIN   Arm the lock of `handle` with delay_ms. data is the
 *                     command. The result has run_fence. If the lock is armed
 *                     already, only its delay may grow. ENOLCK: it is not held;
 *                     ESTALE: the file is deleted; EALREADY: as above.
 *   FS_OP_RUN_END     Free the flock(2) lock of `handle`, and the lock that it
 *                     has lost in run_session (0: in this session). The result is
 *                     that of an unlock.
 *   FS_OP_RUN_EXPIRE  Free the lock with delay_ms that was lost at lost_index.
 *
 * Functions return 0 or a negative errno (record.h). */
#ifndef FS_TREE_LOCK_RUN_H
#define FS_TREE_LOCK_RUN_H

#include "fs/tree/lock/lock.h"

struct fs_run {
	uint64_t session; /* in which it began */
	uint64_t fence;
	uint64_t
		lost_index; /* of the entry that lost the lock; 0: it is armed */
	uint32_t delay_ms;
	char command[LIMIT_RUN_COMMAND_BYTES + 1]; /* only displayed */
};

static inline bool fs_lock_is_lost(const struct fs_lock *lock)
{
	return (lock->flags & FS_LOCK_RUN) && lock->session == 0;
}

/* Return how long the leader waits for a delay. The lock owner's clock may be slower
 * than the leader's. */
static inline uint64_t fs_run_wait_ms(uint32_t delay_ms)
{
	return (uint64_t)delay_ms + delay_ms / LIMIT_RUN_DRIFT_DIVISOR + 1;
}

/* -ENOENT: the file has no run. */
[[nodiscard]] int fs_run_get(struct kv_reader *r, uint64_t ino,
			     struct fs_run *run);
/* Is the lock of this handle armed? -ENOLCK: it is held, but not armed;
 * -ECANCELED: it is not held; -ESTALE: the file has no name in the tree. */
[[nodiscard]] int fs_run_confirm(struct kv_reader *r, uint64_t ino,
				 uint64_t session, uint64_t handle);

#endif
