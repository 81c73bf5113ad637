/* SPDX-License-Identifier: Apache-2.0 */
/* mount.h - the tree as a mounted filesystem (libfuse low-level).
 *
 * A request that reads waits for a barrier, and one that changes something is
 * proposed. It is answered when the result is known. No FUSE thread waits for
 * consensus. Every request has a deadline, unless the mount is hard. */
#ifndef FS_MOUNT_MOUNT_H
#define FS_MOUNT_MOUNT_H

#include "base/bytes.h"
#include "base/check.h"
#include "fs/mount/hard/hard.h"

struct mount;

/* Check that the mount can succeed: the device, the options, the privileges of
 * this user and the mount point. A dead mount of an earlier run is removed;
 * nothing else is changed. kv is not needed yet. STATUS_NOT_FOUND;
 * STATUS_INVALID: not a directory, or an unknown option; STATUS_BUSY: a running
 * raftfs is mounted there; STATUS_TIMED_OUT: it does not answer;
 * STATUS_DENIED; STATUS_IO. problem: one line. */
[[nodiscard]] int mount_prepare(const struct mount_config *config,
				struct buffer *problem);
/* Mount. The tree is visible on return. Errors as for mount_prepare(). */
[[nodiscard]] int mount_open(const struct mount_config *config,
			     struct mount **mount, struct buffer *problem);
/* Mount without serving, for the holder. INIT is answered, and is recorded in
 * config->takeover_state. *device is returned; a daemon takes it over with
 * inherited_device. kv is not needed, and no thread is started. Errors as for
 * mount_prepare(). */
[[nodiscard]] int mount_hold(const struct mount_config *config, int *device,
			     struct buffer *problem);
int mount_device(const struct mount *mount); /* its /dev/fuse */
/* Serve until mount_stop(), an unmount from outside, or a failure of the device
 * (STATUS_IO). Blocks. An unmount from outside counts once the last mount of
 * the tree in this mount namespace is gone, bind mounts included. Programs that
 * still use the tree through a copy of the mount in a container, or after
 * umount -l, lose it then (ENOTCONN). */
[[nodiscard]] int mount_serve(struct mount *mount);
/* Have the kernel write back the dirty pages of memory maps, because the next
 * daemon could not tell what has changed in them. Any thread; blocks for at
 * most timeout_ms. */
void mount_write_back(struct mount *mount);

/* Both functions may be called on any thread (hard/hard.h). */
void mount_set_hard(struct mount *mount, bool is_hard);
struct mount_waits mount_get_waits(struct mount *mount);

/* Make mount_serve() return. Any thread; async-signal-safe. */
void mount_stop(struct mount *mount);
void mount_close(struct mount *mount); /* unmounts; answers all requests */
/* As mount_close(), but the mount stays for a later daemon, with its open files
 * and its unanswered requests (serve/leave.h). Only this process's descriptor
 * of the device is closed. There must be a takeover state; it is frozen. */
void mount_leave(struct mount *mount);

#endif
