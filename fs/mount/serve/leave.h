/* SPDX-License-Identifier: Apache-2.0 */
/* leave.h - ends the service of a mount that is kept for a later daemon.
 *
 * To the next daemon this looks like a crash, so there is still only one way to
 * take over. But it comes at a good moment: dirty pages are written back, and
 * the deferred truncations and the changes in flight have ended, unless that
 * would take too long. Then the takeover state is frozen, and no reply reaches
 * the kernel any more. So the parts of the mount can be stopped as for an
 * unmount.
 *
 * No request is held back beforehand: `cat a >b` would leave b empty if its second open had
 * to wait. */
#ifndef FS_MOUNT_SERVE_LEAVE_H
#define FS_MOUNT_SERVE_LEAVE_H

struct mount;

/* Do that. The FUSE threads and the timer of truncations have exited on return,
 * and the invalidation threads are paused. Blocks. */
void leave_mount(struct mount *m);

#endif
