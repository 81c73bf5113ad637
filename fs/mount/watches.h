/* SPDX-License-Identifier: Apache-2.0 */
/* watches.h - finds the inodes of a mount that some process watches.
 *
 * The kernel does not tell a filesystem of watches, but lists those of
 * inotify(7) and fanotify(7) in /proc/PID/fdinfo. Processes that this one may
 * not examine are missed. */
#ifndef FS_MOUNT_WATCHES_H
#define FS_MOUNT_WATCHES_H

#include "base/bytes.h"

/* Replace `watched` by the set of these inodes. minor: of the mount's device.
 * The time grows with the open files of all processes. */
void watches_scan(uint32_t minor, struct buffer *watched);
bool watches_has(const struct buffer *watched, uint64_t ino);

#endif
