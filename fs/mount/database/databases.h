/* SPDX-License-Identifier: Apache-2.0 */
/* databases.h - keeps embedded databases consistent, by the rules of
 * database_files.h.
 *
 * The promise: a transaction that has returned is durable, and no outage damages a database.
 * Only the node that has the database to itself answers early: SQLite's locks within a
 * transaction (lock/locker.h, LC11), its frames before the commit frame (wal_frames.h), and
 * write-backs of the shared memory (handle/database_memory.h). That is safe because the write
 * of the commit frame reports the outcome of all, and the next node rebuilds the memory.
 *
 * A fence source is an open memory file of LMDB or Berkeley DB through which
 * the lock of DB1 is taken. A file that is opened for writing beside it gets
 * its fence. SQLite opens its files before it locks them, so its fence goes by
 * process. */
#ifndef FS_MOUNT_DATABASE_DATABASES_H
#define FS_MOUNT_DATABASE_DATABASES_H

#include "fs/mount/request/stages.h"

/* Is this open file served through the page cache? Before Linux 6.6, only such
 * a file can be mapped. flags: of open(2). */
bool databases_use_cache(const struct mount *m, enum database_file kind,
			 int flags);

/* r opens a file. If an earlier daemon has answered its LOOKUP, return its kind
 * by its name in the tree; otherwise DATABASE_NONE. */
enum database_file databases_inherited_kind(const struct request *r);
/* A stage of an open, whose r->handle is new and not published.
 * ETXTBSY: the database is in use on another node. EUCLEAN: see berkeley.h. */
int databases_open(struct request *r);
/* A stage of a request that creates a file. If Berkeley DB cannot open its memory files, it
 * replaces them or does without. So while another node uses those in a directory, no file there
 * can be opened for writing, and they cannot be removed: ETXTBSY. */
int databases_admit(struct request *r);
/* The same for an unlink, which is r->op. */
int databases_unlink(struct request *r);

/* r->call is a record lock or a test for one. Add what DB1 and DB2 need. Return
 * false if the lock must fail with EAGAIN. */
bool databases_lock(struct request *r, bool is_test);
/* These two stages follow, unless it is a test. They fail with EAGAIN while a program with a lost
 * lock may still store (DB6), and if the memory cannot be joined (DB4). */
int databases_await_blocker(struct request *r);
int databases_prepare_use(struct request *r);
/* The locker has answered. This may turn its answer into EAGAIN; the program then closes
 * the file, which frees the lock. It lets SQLite unlock what it has lost. */
void databases_locked(struct request *r);

/* r reads a file that has a database_memory, and r->text has the content of the tree, or
 * `error` says why not. Put in what r must see (database_files.h, DB5), and return its error. */
int databases_read_memory(struct request *r, int error);
/* Must r->call succeed without any effect, once the pages of its file are dropped (DB5)? */
bool databases_fakes_lock(const struct request *r);

/* Is the file of r one that its programs open for writing, but usually map only to read it? */
bool databases_map_for_reading(const struct request *r);

/* Return the fence of DB2 for a request through r->handle; 0: there is none. */
uint64_t databases_fence(const struct request *r);
/* Return the errno for a read of r that is fenced. SQLite would report EIO as a
 * malformed database, and some services then discard theirs. */
int databases_fenced_read_error(const struct request *r);

#endif
