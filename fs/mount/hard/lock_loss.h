/* SPDX-License-Identifier: Apache-2.0 */
/* lock_loss.h - finds out on a hard mount whether a caller has lost a lock.
 *
 *   LS1  A change is refused if a lock of its handle is lost, or a lock of its
 *        process whose descriptor was open when the change arrived.
 *   LS2  A truncation or a write-back comes without its caller, so the handle
 *        remembers a process for it. A write-back is refused if the process of any
 *        handle that may map the file has lost a lock (handle_fence.h, HF2). The
 *        shared memory of a database depends only on its own locks.
 *
 * Any thread, without a lock. */
#ifndef FS_MOUNT_HARD_LOCK_LOSS_H
#define FS_MOUNT_HARD_LOCK_LOSS_H

#include "fs/mount/request.h"

/* The caller of r may change the file through the handle (LS2). */
void lock_loss_remember(struct request *r, struct handle *handle);
/* Return the process of r. If its thread has exited, as that of an asynchronous
 * write may, this is the process of its handle. */
pid_t lock_loss_process(const struct request *r);
bool lock_loss_of_request(struct request *r);
bool lock_loss_of_truncation(struct mount *m, const struct handle *handle);

#endif
