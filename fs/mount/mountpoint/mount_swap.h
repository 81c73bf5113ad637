/* SPDX-License-Identifier: Apache-2.0 */
/* mount_swap.h - replaces a mount without uncovering the directory below it.
 *
 * A container that started in such a moment would write to the local disk for
 * good. Linux 6.5 can put the new mount beneath the old one first. Older kernels
 * leave a gap between two system calls. Only root can do this. */
#ifndef FS_MOUNT_MOUNTPOINT_MOUNT_SWAP_H
#define FS_MOUNT_MOUNTPOINT_MOUNT_SWAP_H

#include "base/check.h"

/* Move the mount at `from` to the place of the one at `to`, which is detached.
 * Neither gets a request. False: that has failed, and the mount at `to` may be
 * gone. The one at `from` is gone in any case. */
[[nodiscard]] bool mount_swap(const char *from, const char *to);

#endif
