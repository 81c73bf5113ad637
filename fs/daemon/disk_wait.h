/* SPDX-License-Identifier: Apache-2.0 */
/* disk_wait.h - what the daemon does while its data disk is not mounted
 * (base/os/data_disk.h).
 *
 * If the disk comes soon, the start goes on as usual, and the services after it find the
 * tree. Otherwise the daemon reports that it runs, so that the boot goes on. A holder
 * covers the mount point meanwhile, also without --keep-mount: calls fail instead of
 * reaching the directory below, and bind mounts work once the node serves. When the disk
 * comes, the daemon starts again and takes that mount over.
 *
 * For the main thread, if the options say lacks_disk. */
#ifndef FS_DAEMON_DISK_WAIT_H
#define FS_DAEMON_DISK_WAIT_H

#include "fs/daemon/daemon.h"

enum { EXIT_DISK_HAS_COME = 75 }; /* raftfs.service starts the next daemon */

/* Wait for as long as the caller of the daemon may be held up, and check the options
 * again. Call it before the forks. Errors as for options_parse(). */
[[nodiscard]] int disk_wait_briefly(struct daemon *d, struct buffer *problem);
/* Call it before anything is done about the mount point. If that is on the missing disk,
 * too, this process gets no_mount, because the disk would hide its mount. */
void disk_wait_prepare(struct options *o);
/* For a holder's options: will a filesystem of /etc/fstab hide a mount made now? */
bool disk_wait_delays_holder(const struct options *o);
/* Call it in place of daemon_run(). It returns the exit code, or executes the program
 * again. */
int disk_wait_run(struct daemon *d);

#endif
