/* SPDX-License-Identifier: Apache-2.0 */
/* request_serve.h - decides who answers what was read from the kernel. */
#ifndef FS_MOUNT_SERVE_REQUEST_SERVE_H
#define FS_MOUNT_SERVE_REQUEST_SERVE_H

#include "fs/mount/request/request.h"

/* Pass the request to its handler, through these gates:
 *
 *   inotify_serve()          answers the requests of the injector itself
 *   repair_wait_takes()      holds all others while this node is repaired
 *   directory_wait_serve()   holds or refuses a program whose directory lock another node has
 *   shares_admit_open()      EMFILE: its user has too many open files
 *   foreign_rights_judge()   EACCES: its number is that of another user here */
void request_serve(struct mount *m, const struct fuse_buf *buf,
		   struct pending pending);

#endif
