/* SPDX-License-Identifier: Apache-2.0 */
/* redundant_change.h - a change that changes nothing costs no commit.
 *
 * tar, rsync and install give a new file the owner or the mode that it has already. Such a
 * call is served as a read. It is no early answer, because nothing is left to commit.
 *
 *   RD1  It is judged after a strict read barrier, whatever --reads says. Otherwise it
 *        could fail to undo what another node has just set. A lease would not do, because
 *        a change must not be lost even if the clock of a paused machine has stood still.
 *   RD2  POSIX demands a new ctime. So the present one must be within
 *        LIMIT_CTIME_SLACK_MS of this machine's clock, with which the caller would compare
 *        it. If the leader's clock differs by more, each such call is committed.
 *   RD3  A caller that may have lost a lock must get EIO, which only the commit decides.
 *        So its change is proposed, like one that an earlier daemon has begun.
 *   RD4  On a follower that barrier takes two round trips, and a commit only one. So
 *        after a barrier that was slower than a disk, calls are committed for a while.
 *
 * Only the thread that continues a request may pass it to this function. */
#ifndef FS_MOUNT_REQUEST_REDUNDANT_CHANGE_H
#define FS_MOUNT_REQUEST_REDUNDANT_CHANGE_H

#include "fs/mount/request/request.h"

/* As request_propose() for r->op, which must own its data. */
void redundant_change_skip_or_propose(struct request *r, request_next applied);

#endif
