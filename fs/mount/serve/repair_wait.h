/* SPDX-License-Identifier: Apache-2.0 */
/* repair_wait.h - keeps requests away from the tree while a node that has taken
 * its mount over is being repaired. The repair is decided elsewhere: by damage
 * (raft/node/datadir/damage.h) or by a verdict (kv/verify/verdict.h).
 *
 * The state of such a node begins empty and may pass through all old ones,
 * while the kernel has names, inodes and open files of the newest. The handlers
 * rely on a state that never goes back. So requests wait here until the node
 * has a session, because it has then applied everything that it had before.
 *
 *   RW1  Closes, unlocks and the status files do not wait.
 *   RW2  A request fails with absence_error() after timeout_ms, unless it has
 *        waited for a lock before (locker.h, LC4).
 *   RW3  The state that was set aside may have been wrong. So results that it
 *        gave count as unknown, and the kernel's pages are dropped. A dirty
 *        page is refused with EIO.
 *   RW4  Cached names and attributes expire with the read lease of the last
 *        daemon, before the session can be opened (raft/core/extensions/read_lease.h, RL4).
 *
 * The takeover state records the wait, so it continues under any daemon. */
#ifndef FS_MOUNT_SERVE_REPAIR_WAIT_H
#define FS_MOUNT_SERVE_REPAIR_WAIT_H

#include "fs/mount/saved/pending.h"

struct fuse_buf;
struct mount;

/* Serves a request whose wait is over. */
typedef void (*repair_wait_serve)(struct mount *m, const struct fuse_buf *buf,
				  struct pending p);

/* Return nullptr unless the mount is taken over during a repair. The functions
 * below accept that. Call it after kv_await_saved_results(), and before the
 * saved results are used. */
struct repair_wait *repair_wait_new(struct mount *m, repair_wait_serve serve);
/* Call it after the FUSE threads have started. inotify_start() is called now,
 * or at the end of the wait. */
void repair_wait_start(struct mount *m);
/* Fail what waits. Call it when m->common.stopping is set. Blocks, and requests must
 * still be answered until it returns. */
void repair_wait_stop(struct repair_wait *w);
void repair_wait_free(
	struct repair_wait *w); /* no request is served any more */

/* Return true if the request has to wait or has been refused. *p is given then,
 * and is cleared. Any thread. */
bool repair_wait_takes(struct repair_wait *w, struct bytes request,
		       struct pending *p);

#endif
