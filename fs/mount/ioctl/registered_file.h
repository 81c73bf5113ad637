/* SPDX-License-Identifier: Apache-2.0 */
/* registered_file.h - the ioctls for registered files, and the registrar of the
 * mount (fs/mount/registrar/registrar.h).
 *
 * The right to end a registration rests on the RAFTFS_CREATE that made it through
 * the same handle. */
#ifndef FS_MOUNT_IOCTL_REGISTERED_FILE_H
#define FS_MOUNT_IOCTL_REGISTERED_FILE_H

#include "fs/mount/request/request.h"

/* Set m->registrar. The handles of an earlier daemon must be restored, and none of
 * its requests served yet. */
void registered_file_start(struct mount *m);

/* Propose r->op, which would create an ordinary file, as a registration of
 * r->handle, and answer the ioctl. */
void registered_file_create(struct request *r);

/* Handlers for dispatch.h. */
void registered_file_wait(struct request *r, const void *argument);
void registered_file_end(struct request *r, const void *argument);

#endif
