/* SPDX-License-Identifier: Apache-2.0 */
/* mount_point.h - checks and prepares the place of the mount. */
#ifndef FS_MOUNT_MOUNTPOINT_MOUNT_POINT_H
#define FS_MOUNT_MOUNTPOINT_MOUNT_POINT_H

#include "base/bytes.h"
#include "base/check.h"

/* Check the device and the mount point for mount_prepare(), with its errors. A
 * mount that is there gets somewhat longer than timeout_ms to answer. */
[[nodiscard]] int mount_point_prepare(const char *mountpoint,
				      uint32_t timeout_ms,
				      struct buffer *problem);
/* Is there a mount of raftfs that no daemon serves? This forks, and blocks while
 * a process that could serve or keep the mount does not answer. */
[[nodiscard]] bool mount_point_is_dead(const char *mountpoint);
/* Unmount lazily, also as a user. 0, or -1 if that fails. */
int mount_point_detach(const char *mountpoint);

#endif
