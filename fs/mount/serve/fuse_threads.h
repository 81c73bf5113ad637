/* SPDX-License-Identifier: Apache-2.0 */
/* fuse_threads.h - the threads that take requests from /dev/fuse.
 *
 * libfuse's multi-threaded loop is not used: it sleeps on a semaphore, and only
 * a signal to one particular thread wakes it. These threads can be stopped from
 * any thread. One that exits by itself calls mount_stop(). */
#ifndef FS_MOUNT_SERVE_FUSE_THREADS_H
#define FS_MOUNT_SERVE_FUSE_THREADS_H

#include "fs/mount/request/mount_internal.h"

void fuse_threads_start(struct mount *m);
void fuse_threads_stop(struct mount *m); /* blocks */

#endif
