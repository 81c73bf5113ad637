/* SPDX-License-Identifier: Apache-2.0 */
/* kernel_request.h - recorded requests of the kernel that no handler has.
 *
 * libfuse does not know them, so these functions write to the device
 * themselves. Any thread. */
#ifndef FS_MOUNT_TAKEOVER_KERNEL_REQUEST_H
#define FS_MOUNT_TAKEOVER_KERNEL_REQUEST_H

#include "fs/mount/takeover/pending.h"

struct mount;

/* Copy the arguments that follow the header of a request (linux/fuse.h). False:
 * the request is too short. */
MUST_USE bool kernel_request_arguments(struct bytes request, void *arguments,
				       size_t size);
/* Does the kernel still wait for the reply? If the caller has got a signal, the
 * kernel then reports that again. */
bool kernel_request_is_awaited(struct mount *m, uint64_t unique);
/* Answer with a positive errno, and remove the record. */
void kernel_request_fail(struct mount *m, struct pending p,
			 struct bytes request, int error);

#endif
