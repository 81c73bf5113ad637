/* SPDX-License-Identifier: Apache-2.0 */
/* held_mount.h - the mount that a holder keeps: how it is made, adopted and
 * removed. For one thread. After an error, problem has one line. */
#ifndef FS_DAEMON_HOLDER_HELD_MOUNT_H
#define FS_DAEMON_HOLDER_HELD_MOUNT_H

#include "base/os/descriptors.h"
#include "fs/daemon/options/options.h"
#include "fs/mount/saved/takeover_state.h"

/* All zeros: there is no mount. */
struct held_mount {
	struct takeover_state *state;
	int device;
	struct mount_table_watch watch; /* in the holder's mount namespace */
};

/* Mount, in place of a dead mount if there is one. No mount of raftfs that is
 * alive may be at the mount point. Errors as for mount_prepare(). */
[[nodiscard]] int held_mount_make(struct held_mount *m, const struct options *o,
				  struct buffer *problem);
/* Keep a mount that another process has made. The descriptors are given if this
 * succeeds. STATUS_INVALID: they are not those of a mount that this process can
 * see. */
[[nodiscard]] int held_mount_adopt(struct held_mount *m,
				   struct descriptors *mount,
				   struct buffer *problem);
/* Abort the mount, and make a new one. After an error there is none. */
[[nodiscard]] int held_mount_renew(struct held_mount *m,
				   const struct options *o,
				   struct buffer *problem);
/* Unmount, even if the mount is in use. Its copies die with the device. */
void held_mount_remove(struct held_mount *m, const struct options *o);
/* Only close the descriptors. */
void held_mount_close(struct held_mount *m);

struct descriptors
held_mount_descriptors(const struct held_mount *m); /* lent */
/* Are these the descriptors of the same mount? */
bool held_mount_is(const struct held_mount *m, const struct descriptors *mount);
/* Has it been aborted, or unmounted with all its bind mounts? */
bool held_mount_has_ended(const struct held_mount *m);

/* Return -1 if no mount of raftfs is alive at the mount point. Otherwise return
 * the socket to a process that exits when that is so, and may send a byte
 * before; close the socket to end it. The caller cannot look itself, because it
 * would wait for a daemon that waits for it. This forks (subprocess.h), and
 * blocks for up to a second. */
int held_mount_probe(const char *mountpoint);

#endif
