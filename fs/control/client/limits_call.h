/* SPDX-License-Identifier: Apache-2.0 */
/* limits_call.h - RAFTFS_LIMITS_SET for a program that the daemon may be unable to examine. */
#ifndef FS_CONTROL_CLIENT_LIMITS_CALL_H
#define FS_CONTROL_CLIENT_LIMITS_CALL_H

#include "fs/control/ioctl.h"

/* Return 0 or a negative errno (raftfs-ioctl(2)). */
[[nodiscard]] int limits_call_set(int directory,
				  const struct raftfs_limits *limits);

#endif
