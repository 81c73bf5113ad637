/* SPDX-License-Identifier: Apache-2.0 */
/* patience.h - which requests of a hard mount wait, and for how long.
 *
 * A wait is limited (hard.h, HM1) for an ioctl, for process 1, for a soft caller
 * (soft_callers.h), for a GETATTR of the kubelet (kernel/kubelet.h), and once a killed
 * program needs the answer to exit. The kernel sends no INTERRUPT for a FLUSH, a
 * write-back or an asynchronous write, so /proc is asked about those. */
#ifndef FS_MOUNT_REQUEST_PATIENCE_H
#define FS_MOUNT_REQUEST_PATIENCE_H

#include "fs/mount/request/request.h"

/* Return 0 if r goes on waiting, else STATUS_TIMED_OUT or STATUS_INTERRUPTED.
 * One thread at a time, which holds no mutex. */
int patience_of(struct request *r);
/* The same for the callbacks of the locker, which holds its mutex. A worker reads /proc,
 * so a later call gets the result. */
int patience_under_mutex(struct request *r);
int patience_of_lock_call(struct locker_call *call); /* of its request */
/* Is r on a hard mount, and neither limited nor at the end of its patience? */
bool patience_is_unlimited(struct request *r);
/* The barrier of r has found no leader. Should it be repeated? On any mount, ioctls
 * and soft callers wait for an election as long as a change does. */
bool patience_repeats_barrier(struct request *r);

#endif
