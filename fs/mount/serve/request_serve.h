/* SPDX-License-Identifier: Apache-2.0 */
/* request_serve.h - decides who answers what was read from the kernel. */
#ifndef FS_MOUNT_SERVE_REQUEST_SERVE_H
#define FS_MOUNT_SERVE_REQUEST_SERVE_H

#include "fs/mount/request/request.h"

/* Pass the request to its handler, unless the injector has made it
 * (inotify/inotify.h) or it must wait for a repair (serve/repair_wait.h). */
void request_serve(struct mount *m, const struct fuse_buf *buf,
		   struct pending pending);
/* Answer a request that no handler has with a positive errno, and remove its
 * record. */
void request_refuse(struct mount *m, struct pending pending,
		    struct bytes request, int error);
/* Only record what such a failure means for its file. The holder may have answered. */
void request_record_failure(struct mount *m, struct bytes request);

#endif
