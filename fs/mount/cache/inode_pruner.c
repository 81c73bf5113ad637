/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/cache/inode_pruner.h"

#include <linux/fuse.h>
#include <unistd.h>

/* FUSE_NOTIFY_PRUNE and its message, which older headers lack. */
enum { NOTIFY_PRUNE = 9 };

struct prune_message {
	struct fuse_out_header header;
	uint32_t count;
	uint32_t unused[3];
	uint64_t inos[KERNEL_PRUNE_BATCH];
};

static void prune_run(struct work *work)
{
	struct inode_pruner *p = CONTAINER_OF(work, struct inode_pruner, work);
	struct prune_message message = {.header = {.len = sizeof message,
						   .error = NOTIFY_PRUNE},
					.count = KERNEL_PRUNE_BATCH};

	if (kernel_inodes_to_prune(p->inodes, message.inos)) {
		(void)!write(p->common->device, &message, sizeof message);
	}
	if (--p->batch_count > 0) {
		workers_submit(&p->common->workers, work);
	} else {
		mount_done(p->common);
	}
}

/* The caller may be the thread that applies entries, so a worker sends the batch. */
static void want_batch(void *context)
{
	struct inode_pruner *p = context;

	if (p->batch_count++ == 0) {
		mount_busy(p->common);
		workers_submit(&p->common->workers, &p->work);
	}
}

void inode_pruner_init(struct inode_pruner *p, struct mount_common *common,
		       struct kernel_inodes *inodes)
{
	*p = (struct inode_pruner){
		.common = common, .inodes = inodes, .work.run = prune_run};
	inodes->wants_pruning = want_batch;
	inodes->context = p;
}
