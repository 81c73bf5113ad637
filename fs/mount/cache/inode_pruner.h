/* SPDX-License-Identifier: Apache-2.0 */
/* inode_pruner.h - asks the kernel to evict unused inodes when it has many.
 *
 * The daemon keeps records of each inode until the kernel forgets it, and the kernel does
 * that by itself only when the machine is short of memory. Pruning has the same effect as
 * that shortage. It spares what is open, watched or mounted, and waits for no request.
 *
 * Kernels before Linux 6.18 refuse the notification, which does no harm. */
#ifndef FS_MOUNT_CACHE_INODE_PRUNER_H
#define FS_MOUNT_CACHE_INODE_PRUNER_H

#include "fs/mount/common/mount_common.h"
#include "fs/mount/handle/kernel_inodes.h"

struct inode_pruner {
	struct mount_common *common;
	struct kernel_inodes *inodes;
	atomic_uint
		batch_count; /* still to send; unless 0, `work` is submitted */
	struct work work;
};

/* Before the first request. All three are lent until the workers have stopped. */
void inode_pruner_init(struct inode_pruner *p, struct mount_common *common,
		       struct kernel_inodes *inodes);

#endif
