/* SPDX-License-Identifier: Apache-2.0 */
/* leave.h - ends the service of a mount that is kept for a later daemon.
 *
 * To the next daemon this looks like a crash, so there is still only one way to
 * take over. But it comes at a good moment: no page is dirty, no truncation is
 * deferred and no change is in flight, unless that would take too long. Then
 * the takeover state is frozen, and no reply reaches the kernel any more. So
 * the parts of the mount can be stopped as for an unmount. */
#ifndef FS_MOUNT_TAKEOVER_LEAVE_H
#define FS_MOUNT_TAKEOVER_LEAVE_H

#include "fs/mount/takeover/pending.h"

struct mount;

/* Do that. The FUSE threads and the timer of truncations have exited on return,
 * and the invalidation threads are paused. Blocks. */
void leave_mount(struct mount *m);
/* Return true if the request is left to the next daemon. *p is cleared then,
 * and its record stays. Any thread. */
bool leave_takes(struct mount *m, struct pending *p);

#endif
