/* SPDX-License-Identifier: Apache-2.0 */
/* read_mode.h - decides which barrier a read of an inode needs, if any.
 *
 * Any thread. */
#ifndef FS_MOUNT_COMMON_READ_MODE_H
#define FS_MOUNT_COMMON_READ_MODE_H

#include "fs/mount/common/mount_common.h"

/* Return the read mode for the attributes of ino and for opening it. The root
 * must answer without a quorum and while this node catches up, because
 * `.raftfs` and statfs(2) are reached through it. */
enum kv_reads read_mode_of(const struct mount_common *c, uint64_t ino);
/* Does the read lease cover ino, so that no barrier is needed? */
bool read_mode_is_covered(const struct mount_common *c, uint64_t ino);
/* kv_barrier_for_keys() has ended early. May this read go on? See fs_read_keys(). */
bool read_mode_is_unchanged(const struct mount_common *c, uint64_t ino,
			    struct bytes name);

#endif
