/* SPDX-License-Identifier: Apache-2.0 */
/* disk.h - the few disk operations the log is built on, as a table.
 *
 * disk_system() is the real disk. Tests replace it by one that fails, tears
 * writes, forgets what was not synced, or corrupts data. All calls block. Any
 * thread may call; an open file is used by one thread at a time unless said
 * otherwise.
 *
 * Names are single file names inside the disk's directory. Every function that
 * returns int returns 0 or STATUS_IO (errno stays set for the message),
 * STATUS_NO_SPACE, STATUS_NOT_FOUND or STATUS_DENIED. */
#ifndef RAFT_LOG_DISK_H
#define RAFT_LOG_DISK_H

#include "base/bytes.h"
#include "base/check.h"

enum { DISK_BLOCK_BYTES = 4096 }; /* the unit of open_direct() */

struct disk_file; /* an open file, opaque */

struct disk {
	const struct disk_ops *ops;
};

struct disk_ops {
	/* Open for reading and writing. With create, make a new file;
	 * STATUS_EXISTS if the name is taken. */
	int (*open)(struct disk *d, const char *name, bool create,
		    struct disk_file **file);
	/* Open an existing file for writes that bypass the page cache. They
	 * still need a sync, through this open file or another one. Their
	 * offset, size and address are multiples of DISK_BLOCK_BYTES.
	 * STATUS_IO with EINVAL, here or from a write: the file system does not
	 * support that. */
	int (*open_direct)(struct disk *d, const char *name,
			   struct disk_file **file);
	void (*close)(struct disk_file *file);
	int (*size)(struct disk_file *file, uint64_t *size);
	/* Read all of it or fail; STATUS_SHORT past the end of the file. Any
	 * thread, also during a write elsewhere in the file. */
	int (*read)(struct disk_file *file, uint64_t at, void *data,
		    size_t size);
	int (*write)(struct disk_file *file, uint64_t at, const void *data,
		     size_t size);
	int (*sync)(struct disk_file *file); /* fdatasync */
	/* After a failed sync the kernel may keep returning data that is not on
	 * the disk. Drop the cached pages, as far as possible, so that the next
	 * read comes from the disk. Data that is written but not yet synced
	 * stays. */
	void (*reread)(struct disk_file *file);
	int (*rename)(struct disk *d, const char *from, const char *to);
	int (*remove)(struct disk *d, const char *name);
	/* Make all names durable that were created, renamed or removed
	 * so far. */
	int (*sync_directory)(struct disk *d);
	/* Call visit for each name, in no order. */
	int (*list)(struct disk *d,
		    void (*visit)(void *context, const char *name),
		    void *context);
	/* Create the file with that many bytes allocated on the disk. On
	 * failure no file is left. STATUS_EXISTS. */
	int (*allocate)(struct disk *d, const char *name, uint64_t bytes);
	/* Bytes of the file system: free for this process, and in total. */
	int (*space)(struct disk *d, uint64_t *free, uint64_t *total);
	void (*free)(struct disk *d);
};

/* The directory `path` of the real file system, which must exist. The caller
 * owns *disk and frees it through its table. */
[[nodiscard]] int disk_system(const char *path, struct disk **disk);

/* Read the whole file `name` into data, and set *size. STATUS_CORRUPT: it has
 * more than `capacity` bytes. */
[[nodiscard]] int disk_read_file(struct disk *d, const char *name,
				 uint8_t *data, size_t capacity, size_t *size);

/* Replace the content of the file `name`. The data is written to the file
 * `beside` first, so a crash at any point leaves the old content or the new
 * one. Durable on return. */
[[nodiscard]] int disk_replace(struct disk *d, const char *name,
			       const char *beside, struct bytes data);

/* The reason for an operation that has just failed, as text for the user. For
 * STATUS_IO this is the text of errno. */
const char *disk_status_text(int rc);

#endif
