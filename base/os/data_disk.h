/* SPDX-License-Identifier: Apache-2.0 */
/* data_disk.h - tells whether the filesystem of a data directory is mounted yet.
 *
 * Without it, the path leads to the directory below its mount point. A node would
 * found a new cluster there, or start from an old copy.
 *
 * A filesystem is expected if /etc/fstab mounts it at the directory or above it. ZFS,
 * mount units and scripts do without that file, so a node also records on which mount
 * it has run. A record is a symbolic link in DATA_DISK_RECORDS to the mount point.
 *
 * `data` is the absolute path as the user has given it, because a symbolic link on the
 * way may be dangling. One thread at a time. */
#ifndef BASE_OS_DATA_DISK_H
#define BASE_OS_DATA_DISK_H

#include "base/bytes.h"

#define DATA_DISK_RECORDS "/var/lib/raftfs.disks"

/* If an expected filesystem is not mounted, append a clause that names it and what
 * expects it. `what` may be nullptr. */
bool data_disk_is_missing(const char *data, struct buffer *what);
/* Is one missing, and is this absolute path at or below its mount point? */
bool data_disk_will_hide(const char *data, const char *path);
/* Record the mount of an existing directory, durably. Nothing is recorded for the root
 * filesystem, or if DATA_DISK_RECORDS is missing or not writable. */
void data_disk_record(const char *data);

#endif
