/* SPDX-License-Identifier: Apache-2.0 */
/* lock_loss.h - finds out whether a caller has lost a lock. On a hard mount:
 *
 *   LS1  A change is refused if a lock of its handle is lost, or a lock of its
 *        process whose descriptor was open when the change arrived.
 *   LS2  A truncation or a write-back comes without its caller, so the handle
 *        remembers a process for it. When a write-back arrives says nothing about
 *        when its stores were made. So a lost lock marks each handle through which its
 *        process may store, also an inherited one, until that is released. The kernel
 *        does not say who has stored, so all write-backs of such a file are refused
 *        (handle_fence.h, HF2). The shared memory of a database depends only on its own
 *        locks.
 *   LS3  A process that has freed a lock in an outage is not fenced. But if another node
 *        has taken that lock, the unwritten stores of the process may be older than what
 *        that node wrote. So they land only in files that no other node has changed.
 *
 * On a soft mount, a lock fences only its own handle (locker.h, LC5). But:
 *
 *   LS4  The kernel may write the stores of that handle back through any other that maps
 *        the file. So a write-back carries the oldest fence of all of them. Pages are
 *        filled until one has failed, because most programs that lock a file never map it.
 *
 * Any thread, without a lock. */
#ifndef FS_MOUNT_REQUEST_LOCK_LOSS_H
#define FS_MOUNT_REQUEST_LOCK_LOSS_H

#include "fs/mount/request/request.h"

/* The caller of r may change the file through the handle (LS2). */
void lock_loss_remember(struct request *r, struct handle *handle);
void lock_loss_remember_filler(struct request *r); /* r fills pages */
/* Return the process of r. If its thread has exited, as that of an asynchronous
 * write may, this is the process of its handle. */
pid_t lock_loss_process(const struct request *r);
/* The callback `lost` of the locker; context: the mount. */
void lock_loss_mark_handles(void *context, uint32_t process);
/* The callback `overtaken` (LS3). */
void lock_loss_doubt_stores(void *context, uint32_t process);
/* r is a write-back. Was its patch made before that, so that it must be made again? */
bool lock_loss_outdates_patch(const struct request *r);
/* The caller of r opens r->handle, or fills its pages. Mark it if that process has lost a
 * lock. True: the release that ends the loss may be on its way, so ask again soon. */
bool lock_loss_delays_mapper(struct request *r);
/* Are the stores into the file of this handle refused? If so, set the process that is the
 * cause; 0: it is hidden. */
bool lock_loss_of_stores(struct mount *m, const struct handle *handle,
			 pid_t *process);
/* Return the fence of LS4 for a write-back through this handle, and set the process that
 * has it. 0: LS4 adds none to the handle's own. */
uint64_t lock_loss_fence_of_stores(struct mount *m, const struct handle *handle,
				   pid_t *process);
/* Is the caller of r the process for which its handle is marked? */
bool lock_loss_is_mapper_fenced(const struct request *r);
bool lock_loss_of_request(struct request *r);
bool lock_loss_of_truncation(struct mount *m, const struct handle *handle);

#endif
