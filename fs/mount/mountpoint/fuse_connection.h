/* SPDX-License-Identifier: Apache-2.0 */
/* fuse_connection.h - aborts the kernel's connection of a mount, and finds the
 * connections that nobody can serve any more.
 *
 * A connection ends when its last device is closed. But a waiter, a process of
 * invalidate_process.h, has a device open while it waits for a request to be
 * answered, even after SIGKILL. So it uses a clone. Daemon, guard, holder and
 * systemd share the original. When the last of them closes that, the kernel
 * fails the requests that were read from it, which often ends the wait. If the
 * waiter needs an unread request, the connection is abandoned: only an abort
 * ends it.
 *
 * The waiter puts both devices into an epoll(7) set, which /proc shows. The
 * kernel removes the original from it at the last close, in whichever process or
 * namespace. So a slow, frozen or kept mount never counts as abandoned. */
#ifndef FS_MOUNT_MOUNTPOINT_FUSE_CONNECTION_H
#define FS_MOUNT_MOUNTPOINT_FUSE_CONNECTION_H

#include <stdint.h>

#include "base/os/mount_table.h"

#define FUSE_CONNECTION_WAITER "raftfs-pages"

uint32_t fuse_connection_of(const struct mount_table_mount *mount);
/* Open the file that aborts the connection when it is written to, or return -1.
 * Only root can do without /sys/fs/fuse/connections. */
int fuse_connection_open_abort(uint32_t connection);
/* The same for the file that sets how many asynchronous requests may be in flight. */
int fuse_connection_open_background(uint32_t connection);

/* In a waiter: replace the device by a clone, if one can be made. Descriptor 0
 * must be a new epoll set. */
void fuse_connection_clone(int device, uint32_t connection,
			   const char *mountpoint);
/* Abort this user's abandoned connections that are or were mounted at this
 * absolute path. Return whether there are waiters for which a later call may be
 * needed. Only the waiters that /proc shows are found. */
bool fuse_connection_abort_abandoned(const char *mountpoint);

#endif
