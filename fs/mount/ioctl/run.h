/* SPDX-License-Identifier: Apache-2.0 */
/* run.h - the ioctls that begin, confirm and end a run (fs/tree/lock/run.h).
 *
 * A run rests on the flock(2) lock of the handle. The daemon keeps nothing else of
 * it but who is enrolled (fence/enrollments.h), so a run survives a takeover as that
 * lock does. These functions are of the type ioctl_handler (dispatch.h). */
#ifndef FS_MOUNT_IOCTL_RUN_H
#define FS_MOUNT_IOCTL_RUN_H

#include "fs/mount/request/request.h"

void ioctl_run_check(struct request *r, const void *argument);
void ioctl_run_begin(struct request *r, const void *argument);
void ioctl_run_enroll(struct request *r, const void *argument);
void ioctl_run_confirm(struct request *r, const void *argument);
void ioctl_run_end(struct request *r, const void *argument);

#endif
