/* SPDX-License-Identifier: Apache-2.0 */
/* outage_reads.h - keeps readers from waiting behind the changes of others on a hard mount.
 *
 * In an outage, a change keeps the kernel's lock of its inode, and a write-back keeps its
 * pages. Whatever needs one of these waits too, and cannot be killed. A reader needs neither
 * if it is answered as follows. All of this applies only in an outage, when no change is
 * applied and reads may be old anyway.
 *
 *   OR1  A LOOKUP, GETATTR, LSEEK or read-only OPEN waits for no drop of pages. The drop
 *        could wait for a write-back, or for a thread that does. Each change has queued
 *        a drop of its own (invalidate_queue.h).
 *   OR2  If the file may have dirty pages, the kernel must not drop them by itself either.
 *        It would at an open, and when it takes over another size or time.
 *   OR3  A close writes dirty pages back, and before Linux 6.16 it takes the lock of the
 *        inode. Only the reply to the open can prevent that, together with the FLUSH. So a
 *        file that is opened for reading gets no FLUSH if its close would wait now. Such a
 *        handle has neither a truncation nor stores. But FLUSH also frees the record locks
 *        of a process, so an opener that has one is not spared. A later lock lasts until
 *        the RELEASE, or the close of another descriptor.
 *
 * Only the thread that continues a request may pass it to these functions. */
#ifndef FS_MOUNT_REQUEST_OUTAGE_READS_H
#define FS_MOUNT_REQUEST_OUTAGE_READS_H

#include "fs/mount/request/request.h"

/* OR1: is r of such a kind, and does it do without its drop now? While r waits for the
 * drop, any thread may ask. */
bool outage_reads_may_skip_drop(const struct request *r);
bool outage_reads_skips_drop(const struct request *r);
/* OR2: r is about to be answered with the attributes of this regular file. */
void outage_reads_keep_pages(const struct request *r, uint64_t ino);
/* OR2 and OR3: set the flags in r->fi for the reply to an open. */
void outage_reads_open(struct request *r);

#endif
