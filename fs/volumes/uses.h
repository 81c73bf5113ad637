/* SPDX-License-Identifier: Apache-2.0 */
/* uses.h - the uses of volumes on this machine, from Mount to Unmount.
 *
 * A use is a name and Docker's ID, with a count: `docker cp` mounts a volume again
 * under the same ID. Docker does not repeat Mount for a new plugin process, and sends
 * no Unmount after a reboot. So each use is recorded on the local disk, in a file
 * NAME@ID with the kernel's boot ID, the count and the volume's inode number. Records
 * of another boot are dropped, so they need not be durable.
 *
 * A use that a killed engine has left stays until the next boot. Only /proc could tell
 * whether its container still runs, and a wrong guess would let a volume in use be deleted.
 *
 * Functions return 0 or an error of layout.h. Any thread; none waits for another
 * thread's call on the mount. */
#ifndef FS_VOLUMES_USES_H
#define FS_VOLUMES_USES_H

#include "fs/volumes/volume.h"

/* Read the records in the directory. Their uses have no registered file yet. The
 * result lasts until the process exits. nullptr: errno is set. */
struct uses *uses_open(int directory);
/* Count a Mount, and take the handle of `registered`, also after an error. If it has
 * none, uses_restore() registers the use. The errors are those of the local disk. */
[[nodiscard]] int uses_begin(struct uses *u,
			     const struct volume_request *request,
			     struct volume_use *registered);
/* Count an Unmount. One for an unknown use is ignored. */
void uses_end(struct uses *u, const struct volume_request *request);
bool uses_include(struct uses *u, const char *name);
/* Register each use whose file is missing. End and log each use whose volume has been
 * removed or made anew, because Docker sends no Unmount for a volume that it cannot find.
 * One thread at a time. */
[[nodiscard]] int uses_restore(struct uses *u, const struct layout *l);

#endif
