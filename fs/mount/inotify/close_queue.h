/* SPDX-License-Identifier: Apache-2.0 */
/* close_queue.h - reports the last close of each descriptor that has written or
 * created a file (fs/tree/journal/closes.h).
 *
 * No request waits for the report. It is added to the next proposal of this
 * mount, or is sent after WORKERS_LATER_MS in an entry of its own. A report
 * that may have been lost is sent again. Files that are unreported when the
 * mount ends count as closed when the session ends.
 *
 * Any thread. */
#ifndef FS_MOUNT_INOTIFY_CLOSE_QUEUE_H
#define FS_MOUNT_INOTIFY_CLOSE_QUEUE_H

#include "fs/mount/common/mount_common.h"
#include "fs/mount/handle/handle.h"

/* What one proposal carries. All zeros at first. */
struct close_load {
	struct buffer closes;
	struct handle *marked; /* it marks that file as unclosed; or nullptr */
};

struct close_queue *close_queue_new(struct mount_common *common,
				    struct handles *handles);
/* Call it after the workers have stopped. */
void close_queue_free(struct close_queue *q);
/* Report the closes that the previous daemon has left unreported. Call it after
 * handles_restore(). */
void close_queue_resume(struct close_queue *q);

void close_queue_add(struct close_queue *q, uint64_t ino);
/* Make op an FS_OP_CLOSE of this mount, and call kv_propose(). */
void close_queue_propose(struct close_queue *q, struct fs_op *op, kv_done done,
			 void *context);
/* Propose the waiting closes now, ahead of an operation that cannot carry them
 * because its origin is not this mount. */
void close_queue_flush(struct close_queue *q);
/* op is about to be proposed through this handle, which may be nullptr. Let it carry closes,
 * and mark its file if necessary. */
void close_queue_load(struct close_queue *q, struct close_load *load,
		      struct handle *handle, struct fs_op *op);
/* kv has answered that proposal with this status, and the tree with this
 * error. */
void close_queue_unload(struct close_queue *q, struct close_load *load,
			int status, int error);

#endif
