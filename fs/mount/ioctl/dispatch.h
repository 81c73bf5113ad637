/* SPDX-License-Identifier: Apache-2.0 */
/* dispatch.h - passes the ioctls of fs/control/ioctl.h and tunnel.h to their handlers.
 *
 * The kernel checks no permission for an ioctl, and not whether the mount is
 * read-only. So a handler that changes something relies on an earlier call that
 * the kernel has checked. */
#ifndef FS_MOUNT_IOCTL_DISPATCH_H
#define FS_MOUNT_IOCTL_DISPATCH_H

#include "fs/control/ioctl.h"
#include "fs/mount/request/request.h"

/* r has `ino`, `fi` and `handle`, which belong to the tree, and the level is
 * high enough. `argument` is borrowed for the call and may be unaligned. It has the
 * size that the number of the ioctl says, if that is made by _IOW or _IOWR. The
 * handler answers with request_reply_ioctl(), or with request_reply_error() and an
 * error that is not 0. */
typedef void (*ioctl_handler)(struct request *r, const void *argument);

void ioctl_dispatch(fuse_req_t req, fuse_ino_t ino, unsigned command,
		    void *address, struct fuse_file_info *fi, unsigned flags,
		    const void *in, size_t in_size, size_t out_size);

#endif
