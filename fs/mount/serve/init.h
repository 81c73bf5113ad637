/* SPDX-License-Identifier: Apache-2.0 */
/* init.h - negotiates the features of the connection with the kernel.
 *
 * raftfs writes the reply to INIT itself. libfuse has no way to ask for some of the features, and
 * its defaults differ between releases. A connection outlives the daemon that has negotiated it,
 * so the features must not depend on the library that this daemon happened to run with. */
#ifndef FS_MOUNT_SERVE_INIT_H
#define FS_MOUNT_SERVE_INIT_H

#include "fs/mount/request/mount_internal.h"

/* Answer this INIT, and prepare libfuse and the mount for the other requests. It needs only the
 * session and the device of m->common. After a takeover it is called with the recorded INIT, and
 * the kernel ignores the reply if it has got one before. Returns 0 or a negative errno, as
 * fuse_device_reply() does. */
int init_answer(struct mount *m, struct bytes request);

#endif
