/* SPDX-License-Identifier: Apache-2.0 */
/* kernel_request.h - recorded requests of the kernel that no handler has.
 *
 * libfuse does not know them, so these functions write to the device
 * themselves. Any thread. */
#ifndef FS_MOUNT_SAVED_KERNEL_REQUEST_H
#define FS_MOUNT_SAVED_KERNEL_REQUEST_H

#include <linux/fuse.h>

#include "fs/mount/saved/pending.h"

struct fuse_in_header kernel_request_header(struct bytes request);
/* Copy the arguments that follow the header of a request. False: the request is
 * too short. */
[[nodiscard]] bool kernel_request_arguments(struct bytes request,
					    void *arguments, size_t size);
/* Is it a WRITE that does not come from pages? If so, *in is set. */
[[nodiscard]] bool kernel_request_is_direct_write(struct bytes request,
						  struct fuse_write_in *in);
/* The same for a WRITE that does. */
[[nodiscard]] bool kernel_request_is_write_back(struct bytes request,
						struct fuse_write_in *in);
/* Is it a SETLK or SETLKW that unlocks? */
bool kernel_request_is_unlock(struct bytes request);

/* Answer with a positive errno or 0, and no data. Return 0 or an errno. */
int kernel_request_reply(int device, uint64_t unique, int error);
int kernel_request_reply_written(int device, uint64_t unique, uint32_t size);
/* Does the kernel still wait for the reply? If the caller has got a signal, the
 * kernel then reports that again. */
bool kernel_request_is_awaited(int device, uint64_t unique);
/* Call it when the last reader of the device has gone. It records the requests
 * that are only in an inbox, and removes the records of those that have been
 * answered. */
void kernel_requests_reconcile(struct takeover_state *state, int device);

#endif
