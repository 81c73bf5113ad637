/* SPDX-License-Identifier: Apache-2.0 */
/* refusal.h - fails a request that has not reached a handler. */
#ifndef FS_MOUNT_SERVE_REFUSAL_H
#define FS_MOUNT_SERVE_REFUSAL_H

#include "fs/mount/request/request.h"

/* Fail a request that has not reached a handler with a positive errno, and remove its
 * record. */
void request_refuse(struct mount *m, struct pending pending,
		    struct bytes request, int error);
/* Only record what such a failure means for its file. The holder may have answered. */
void request_record_failure(struct mount *m, struct bytes request);

#endif
