/* SPDX-License-Identifier: Apache-2.0 */
/* redundant_change.h - a chown that changes nothing costs tar no commit.
 *
 * tar gives each new file the owner that it has already. Such a call is served as a read. It is no
 * early answer, because nothing is left to commit.
 *
 *   RD1  It is judged after a strict read barrier, whatever --reads says. Otherwise it
 *        could fail to undo what another node has just set. A lease would not do, because
 *        a change must not be lost even if the clock of a paused machine has stood still.
 *   RD2  POSIX demands a new ctime. But a local disk gives one ctime to two changes within a tick
 *        of its clock, unless a stat comes between them. So the chown must arrive within
 *        LIMIT_CTIME_TICK_MS of this mount's last change of the file, and before any stat here.
 *        The ctime must also be within LIMIT_CTIME_SLACK_MS of this machine's clock.
 *   RD3  A caller that may have lost a lock must get EIO, which only the commit decides.
 *        So its change is proposed, like one that an earlier daemon has begun.
 *   RD4  On a follower that barrier takes two round trips, and a commit only one. So
 *        after a barrier that was slower than a disk, calls are committed for a while.
 *
 * Only the thread that continues a request may pass it to these functions. */
#ifndef FS_MOUNT_REQUEST_REDUNDANT_CHANGE_H
#define FS_MOUNT_REQUEST_REDUNDANT_CHANGE_H

#include "fs/mount/request/stages.h"

/* A stage. If r->op needs no commit, set r->proposal.is_redundant and r->result. */
int redundant_change_find(struct request *r);
/* RD2. The proposal of r has succeeded. */
void redundant_change_on_applied(const struct request *r);
/* RD2. A reply may show ino to a stat: it is to a GETATTR, or the kernel may cache it. */
void redundant_change_on_shown(struct mount *m, uint64_t ino);

#endif
