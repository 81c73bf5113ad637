/* SPDX-License-Identifier: Apache-2.0 */
/* berkeley.h - keeps Berkeley DB from using shared memory that has lost stores.
 *
 * Unlike SQLite and LMDB, it does not rebuild its memory files for the first program. They hold
 * its cache and the end of its log, so an outdated file would silently undo committed transactions.
 *
 *   BD1  A memory file has the sticky bit while a node may have stores that the tree lacks. The bit
 *        is set before an open for reading and writing returns. The last release clears it, unless
 *        a write-back has failed or the lock is lost. That happens before the lock is freed.
 *   BD2  If a file has the bit although nobody uses it, such an open fails with EUCLEAN. The
 *        recovery of Berkeley DB removes the memory files, also if it cannot open them.
 *   BD3  Tools such as db_load go on with private memory if they cannot join. So a database beside
 *        lost memory cannot be opened for writing, nor by a caller whose join has just failed.
 *   BD4  Berkeley DB reads its pages into that memory, which is unsafe for a hidden caller
 *        (maps/mapped_reads.h, MR3). So such a caller reads databases through the page cache.
 *
 * Any thread. */
#ifndef FS_MOUNT_DATABASE_BERKELEY_H
#define FS_MOUNT_DATABASE_BERKELEY_H

#include "fs/mount/request/stages.h"

/* r->op creates a file (BD1). */
void berkeley_mark_new(struct request *r);
/* r opens a memory file for writing, and has got its lock unless there is an error. Resume its
 * stages, at once or later. With an error, the lock is freed. */
void berkeley_join(struct request *r, int error);
/* If the RELEASE of this handle must first clear the bit, return true. Then a request is made of
 * it, and cleared(r, error) is called with r->handle, at once or later. */
bool berkeley_leave(fuse_req_t req, struct handle *handle,
		    request_next cleared);
/* r opens a file in this directory for writing, and no other node uses the memory there. Must
 * that fail (BD3)? */
bool berkeley_refuses(const struct request *r, uint64_t dir);
/* r opens a file. Must its handle use the page cache (BD4)? */
bool berkeley_needs_cache(const struct request *r);

#endif
