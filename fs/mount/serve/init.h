/* SPDX-License-Identifier: Apache-2.0 */
/* init.h - negotiates the features of the connection with the kernel. */
#ifndef FS_MOUNT_SERVE_INIT_H
#define FS_MOUNT_SERVE_INIT_H

#include "fs/mount/request/mount_internal.h"

/* The INIT operation of fuse_lowlevel_ops; context: the mount. */
void init_negotiate(void *context, struct fuse_conn_info *conn);
/* Route libfuse's use of the device, which is open, through this module. 0 or a
 * negative errno. */
[[nodiscard]] int init_attach_device(struct mount *m, int device);

#endif
