/* SPDX-License-Identifier: Apache-2.0 */
/* database_files.h - recognises the files of embedded databases by name. Pure.
 *
 * Plain locks would not keep a database whole in two cases:
 *
 * - In WAL mode all connections of SQLite map DATABASE-shm, and memory is shared
 *   within one machine only. Each connection holds a shared lock on byte 128 of
 *   that file. The mount makes this lock exclusive between nodes, so a second
 *   node gets an error until the first has closed the database.
 * - One descriptor holds the lock for all connections of a process. Under that
 *   lock, the process also writes and removes DATABASE-wal and
 *   DATABASE-journal. So all its changes of these files and of the database get
 *   the fence of that descriptor (locker.h, LC5). */
#ifndef FS_MOUNT_DATABASE_FILES_H
#define FS_MOUNT_DATABASE_FILES_H

#include "base/bytes.h"

enum {
	SQLITE_IN_USE_BYTE = 128,
	/* Its locks on the database itself lie in this range. */
	SQLITE_FIRST_LOCK_BYTE = 1 << 30,
	SQLITE_LAST_LOCK_BYTE = SQLITE_FIRST_LOCK_BYTE + 511,
};

/* The ledger stores these numbers. */
enum database_file {
	DATABASE_NONE,
	DATABASE_SQLITE_MEMORY,
	DATABASE_SQLITE_JOURNAL,
};

enum database_file database_file_of(struct bytes name);

#endif
