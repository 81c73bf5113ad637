/* SPDX-License-Identifier: Apache-2.0 */
/* grant_delay.h - a lock also protects the maps of other files.
 *
 * Suppose that n1 locks LOCK, stores into a map of DATA, calls msync(2) and unlocks. n2
 * applies the store and then grants LOCK, but another thread drops its page of DATA. If the
 * new owner were told at once, it could still load the old value.
 *
 *   GD1  A grant of the replicated state is reported only after the pages are dropped that
 *        lack an earlier change by others. Later changes do not prolong the wait. A write
 *        through this mount waits for its own drop.
 *   GD2  A drop may wait for a write-back, and that for a reclaim. So reclaims, unlocks and
 *        local locks never wait. Neither do the downgrades of flock(2) and SQLite, and a
 *        delayed grant delays no other call.
 *   GD3  A user can make drops slow with many dirty pages. So a grant waits at most
 *        GRANT_DELAY_STRANGER_MS for a file that only other ordinary users have opened.
 *
 * The request stays in the locker meanwhile, which handles signals, the end of the session
 * and takeovers as for any grant that is not reported yet (locker.h, LC6). */
#ifndef FS_MOUNT_MAPS_GRANT_DELAY_H
#define FS_MOUNT_MAPS_GRANT_DELAY_H

#include "fs/mount/request/request.h"

enum { GRANT_DELAY_STRANGER_MS = 100 };

/* The callback delays_grant() for the call of a request. */
bool grant_delay_is_needed(struct locker_call *call);

#endif
