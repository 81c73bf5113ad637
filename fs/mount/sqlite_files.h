/* SPDX-License-Identifier: Apache-2.0 */
/* sqlite_files.h - recognises the files beside an SQLite database by name.
 *
 * Plain locks would not keep a database whole in two cases:
 *
 * - In WAL mode all connections map DATABASE-shm, and memory is shared within
 *   one machine only. Each connection holds a shared lock on byte 128 of that
 *   file. The mount makes this lock exclusive between nodes, so a second node
 *   gets an error until the first has closed the database.
 * - One descriptor holds the lock for all connections of a process. Under that
 *   lock, the process also writes and removes DATABASE-wal and
 *   DATABASE-journal. So all its changes of these files and of the database get
 *   the fence of that descriptor (locker.h, LC5).
 *
 * Requests on open files have no names, so the inodes are remembered for as
 * long as the kernel knows them. Any thread. */
#ifndef FS_MOUNT_SQLITE_FILES_H
#define FS_MOUNT_SQLITE_FILES_H

#include <pthread.h>

#include "base/bytes.h"

enum {
	SQLITE_IN_USE_BYTE = 128,
	/* Its locks on the database itself lie in this range. */
	SQLITE_FIRST_LOCK_BYTE = 1 << 30,
	SQLITE_LAST_LOCK_BYTE = SQLITE_FIRST_LOCK_BYTE + 511,
};

enum sqlite_file { SQLITE_OTHER, SQLITE_SHARED_MEMORY, SQLITE_JOURNAL };

struct sqlite_files {
	pthread_mutex_t lock;
	struct sqlite_inode *inodes; /* uthash by ino */
};

enum sqlite_file sqlite_files_kind_of(struct bytes name);

void sqlite_files_init(struct sqlite_files *s);
void sqlite_files_deinit(struct sqlite_files *s);
/* The kernel is about to learn that name refers to ino. */
void sqlite_files_learn(struct sqlite_files *s, uint64_t ino,
			struct bytes name);
/* The same for an open file whose name only an earlier daemon has seen. */
void sqlite_files_add(struct sqlite_files *s, uint64_t ino,
		      enum sqlite_file kind);
/* The kernel has forgotten so many of these lookups. */
void sqlite_files_forget(struct sqlite_files *s, uint64_t ino, uint64_t count);
enum sqlite_file sqlite_files_kind(struct sqlite_files *s, uint64_t ino);

#endif
