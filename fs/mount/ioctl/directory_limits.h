/* SPDX-License-Identifier: Apache-2.0 */
/* directory_limits.h - the ioctls for the limits of a directory
 * (fs/tree/records/quota.h). They are handlers for dispatch.h.
 *
 * The volume plugin and root in a container have the same uid, and neither has
 * CAP_SYS_ADMIN. The plugin needs only to give a new directory its first limits. So
 * any later change needs that capability, and a container cannot lift the limits of
 * its volume.
 *
 * The kernel passes an ioctl even through a read-only mount. So a caller whose mount is hidden
 * must prove that it is writable, in a tunnel of the same descriptor (fs/control/tunnel.h). */
#ifndef FS_MOUNT_IOCTL_DIRECTORY_LIMITS_H
#define FS_MOUNT_IOCTL_DIRECTORY_LIMITS_H

#include "fs/mount/ioctl/dispatch.h"

void directory_limits_get(struct request *r, const void *argument);
void directory_limits_set(struct request *r, const void *argument);

#endif
