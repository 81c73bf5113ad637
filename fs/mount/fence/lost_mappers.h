/* SPDX-License-Identifier: Apache-2.0 */
/* lost_mappers.h - what a lost lock does to the memory maps of its node (request/fences.h,
 * PAGES and MAP).
 *
 * The locker reports each lost lock under its mutex, where /proc must not be read. So the
 * reports are collected, and all of them are carried out in one walk of the handles.
 *
 *   LM1  Whoever judges a write-back or a fill settles the reports first. Nobody waits for
 *        another thread that is doing so: each does the work, and the first result counts.
 *   LM2  A handle is marked for a process that is among its sharers (handle_sharers.h).
 *   LM3  A child that stores only into pages that others have filled is never seen. So a
 *        handle with pages is also marked if the process may have inherited a map: from a
 *        sharer that has forked it without an exec, or, in the same program, from one that
 *        has exited or is not listed. Another start of that program is spared if
 *        caller_image() can tell.
 *   LM4  Reports are not saved. After a crash, the locker repeats those of the locks that
 *        are still open. So reports are also settled before an unlock or a release.
 *
 * Any thread. The lock of the handles protects the struct. */
#ifndef FS_MOUNT_FENCE_LOST_MAPPERS_H
#define FS_MOUNT_FENCE_LOST_MAPPERS_H

#include "fs/mount/cache/invalidate_queue.h"
#include "fs/mount/cache/page_copies.h"
#include "fs/mount/handle/handle.h"

/* Its owner sets the pointers, and zeroes the rest. */
struct lost_mappers {
	struct handles *handles;
	struct page_copies *copies;
	struct invalidate_queue *invalidations;
	struct buffer
		losers; /* a pid_t for each report with is_fenced that is not settled */
	_Atomic uint64_t reported_count, settled_count;
};

void lost_mappers_deinit(struct lost_mappers *l);
/* is_fenced false: the process had freed the lock before its loss was found. */
void lost_mappers_report(struct lost_mappers *l, pid_t process, bool is_fenced);
/* On return, all earlier reports have taken effect. No mutex may be held. */
void lost_mappers_settle(struct lost_mappers *l);

#endif
