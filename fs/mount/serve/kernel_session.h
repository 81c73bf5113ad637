/* SPDX-License-Identifier: Apache-2.0 */
/* kernel_session.h - libfuse's session: its options, its messages, and the
 * mount and unmount in the kernel. mount_prepare() and mount_hold() are defined
 * here, too.
 *
 * The device is open under two descriptors. libfuse has one, and uses it only for the replies of
 * the handlers. Everything else uses m->common.device. So replies can be dropped while
 * notifications go on, and no function stands between libfuse and the kernel. Since 3.18.3,
 * libfuse refuses such functions (its "custom I/O") by default. */
#ifndef FS_MOUNT_SERVE_KERNEL_SESSION_H
#define FS_MOUNT_SERVE_KERNEL_SESSION_H

#include "fs/mount/request/mount_internal.h"

/* Set the session, the device and the watch of m->common, and m->has_selinux. Mount, unless the
 * device is inherited. No request is served yet. Errors as for mount_prepare(). */
[[nodiscard]] int kernel_session_open(struct mount *m, struct buffer *problem);
/* Freeze the takeover state, and from the same moment on drop the replies of the handlers. */
void kernel_session_leave(struct mount *m);
/* Unmount, unless the mount was left to the next daemon. No request is served
 * any more. */
void kernel_session_close(struct mount *m);

#endif
