/* SPDX-License-Identifier: Apache-2.0 */
/* restarted_change.h - lets a change of a name wait for a quorum without the kernel's lock of
 * its directory, which listings and look-ups need.
 *
 * In an outage of a hard mount, such a change gets ESTALE before it is proposed. The kernel drops
 * its locks and begins the call again. That call holds no lock when it checks the permissions of
 * a directory, so its GETATTR waits until this node has caught up.
 *
 *   RC1  The kernel repeats a call only once, and some calls not at all. A change that would
 *        not be repeated waits under the lock.
 *   RC2  So does one whose caller has no thread id, or shares its record with another thread.
 *   RC3  The records are in the takeover state, because the kernel's call outlives the daemon.
 *
 * Only the thread that continues a request may pass it to these functions. */
#ifndef FS_MOUNT_REQUEST_RESTARTED_CHANGE_H
#define FS_MOUNT_REQUEST_RESTARTED_CHANGE_H

#include "fs/mount/request/stages.h"

/* r is about to fail with ESTALE, for whatever reason (RC1). */
void restarted_change_on_stale(const struct request *r);
/* The change r has arrived. It may be the repetition of an earlier one. */
void restarted_change_on_arrival(struct request *r);
/* The change r waits, and has not been proposed. True: it must fail with ESTALE now. */
[[nodiscard]] bool restarted_change_begin(struct request *r);
/* A stage of GETATTR, which may wait in place of a change. */
int restarted_change_await(struct request *r);

#endif
