/* SPDX-License-Identifier: Apache-2.0 */
/* mimic.h - raises the events of inotify(7) for changes that were made elsewhere.
 *
 * The kernel raises them only for system calls on this mount. So a thread follows
 * the journal, and for each change of something that is watched, a process makes
 * the matching call (mimic_process.h). Its requests are answered as if the change
 * were happening now.
 *
 *   MI1  No request of that process changes the tree, so there is no loop between
 *        nodes. That includes the process of an earlier daemon, whose call may
 *        arrive after a takeover.
 *   MI2  Only that process is told of names as they were. Its replies have no
 *        timeout, so the kernel asks again for every other caller.
 *   MI3  Nothing waits for the thread or the process, except callers that need a
 *        lock which the kernel holds for one such call.
 *   MI4  The journal is the queue. If it has dropped changes that may be watched,
 *        the log says so. */
#ifndef FS_MOUNT_MIMIC_H
#define FS_MOUNT_MIMIC_H

#include "fs/mount/mount_internal.h"

/* In the order of the mount's life. Requests may be served from mimic_new() to
 * mimic_free(). */
struct mimic *mimic_new(struct mount *m);
void mimic_start(struct mimic *mimic);
void mimic_stop(struct mimic *mimic);
void mimic_free(struct mimic *mimic);

/* Answer the request and return true, if it is a part of such a call. */
bool mimic_serve(struct mimic *mimic, struct bytes request);
/* A rename would carry a promise for a name to another one (MI2). */
bool mimic_is_renaming(const struct mimic *mimic);

#endif
