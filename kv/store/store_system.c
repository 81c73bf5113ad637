/* SPDX-License-Identifier: Apache-2.0 */
/* store_system.c - replaces some functions of libc for RocksDB.
 *
 * RocksDB calls write(2) and others by name, and a function that the program
 * defines itself takes precedence over libc's. RocksDB's C interface has no
 * other way to change what these calls do.
 *
 *   Y1  An exceeded quota is reported as a full disk. After a full disk RocksDB
 *       continues when there is free space. After any other error it never
 *       writes again, and what it has in memory is lost.
 *   Y2  RocksDB's text log is kept in memory. About 17 KB of it are written at
 *       each open even if it is switched off, and Debian's build aborts if
 *       there is no space for them.
 *   Y3  The next piece of a table (store_options.c, set_pacing()) waits while a
 *       save of the Raft log is late. Only RocksDB calls sync_file_range(2).
 *
 * These functions apply to the whole program. That does no harm, because no
 * other part distinguishes an exceeded quota from a full disk
 * (base/status.c). */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/os/disk_priority.h"
#include "base/os/proc.h"
#include "kv/store/store_internal.h"

const char rocks_directory[] = PROC_OWN_FDS;

/* Return the function that has this name in libc. */
static void *next(void *_Atomic *found, const char *name)
{
	void *function = atomic_load_explicit(found, memory_order_relaxed);

	if (function == nullptr) {
		function = dlsym(RTLD_NEXT, name);
		atomic_store_explicit(found, function, memory_order_relaxed);
	}
	return function;
}

/* ISO C does not allow this conversion to a function pointer; POSIX does. */
#define NEXT(found, name) (__extension__(typeof(&(name))) next(found, #name))

/* Report an exceeded quota as a full disk, because RocksDB recovers only from that (Y1). */
static long of_quota(long result)
{
	if (result < 0 && errno == EDQUOT) {
		errno = ENOSPC;
	}
	return result;
}

/* Y2. Only the store has a directory with such a name. */
static bool is_log(const char *path)
{
	const char *name = strrchr(path, '/');

	return strncmp(path, rocks_directory, sizeof rocks_directory - 1) ==
		       0 &&
	       strcmp(name, "/LOG") == 0;
}

int open(const char *path, int flags, ...)
{
	static void *_Atomic found;
	mode_t mode = 0;

	if ((flags & (O_CREAT | O_TMPFILE)) != 0) {
		va_list arguments;

		va_start(arguments, flags);
		mode = va_arg(arguments, mode_t);
		va_end(arguments);
	}
	if (is_log(path)) {
		return memfd_create("rocksdb-log", MFD_CLOEXEC);
	}
	return (int)of_quota(NEXT(&found, open)(path, flags, mode));
}

ssize_t write(int fd, const void *data, size_t size)
{
	static void *_Atomic found;

	return of_quota(NEXT(&found, write)(fd, data, size));
}

ssize_t pwrite(int fd, const void *data, size_t size, off_t at)
{
	static void *_Atomic found;

	return of_quota(NEXT(&found, pwrite)(fd, data, size, at));
}

int fallocate(int fd, int mode, off_t at, off_t size)
{
	static void *_Atomic found;

	return (int)of_quota(NEXT(&found, fallocate)(fd, mode, at, size));
}

/* NFS accepts a write beyond the quota and reports the error here. */
int fsync(int fd)
{
	static void *_Atomic found;

	return (int)of_quota(NEXT(&found, fsync)(fd));
}

int fdatasync(int fd)
{
	static void *_Atomic found;

	return (int)of_quota(NEXT(&found, fdatasync)(fd));
}

int sync_file_range(int fd, off_t at, off_t size, unsigned flags)
{
	static void *_Atomic found;

	/* Y3. Without flags, RocksDB only asks whether the call is supported. */
	if (flags != 0) {
		disk_priority_yield();
	}
	return (int)of_quota(
		NEXT(&found, sync_file_range)(fd, at, size, flags));
}

int rename(const char *from, const char *to)
{
	static void *_Atomic found;

	return (int)of_quota(NEXT(&found, rename)(from, to));
}
