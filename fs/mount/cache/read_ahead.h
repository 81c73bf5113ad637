/* SPDX-License-Identifier: Apache-2.0 */
/* read_ahead.h - loads the next pieces of a file that is read in sequence, and
 * keeps them for the next reader.
 *
 * The kernel does not read ahead for read(2), because files are opened without
 * the page cache (open.c). So two threads load pieces from the database
 * while the kernel copies the previous piece to the reader.
 *
 *   RA1  A piece is loaded from one view, and has the version of the content in
 *        that view. It serves only a read that has found the same version, so
 *        it never changes a result.
 *   RA2  No more is loaded ahead than the reader has read in sequence from one
 *        version. Random reads and reads of a changing file load nothing.
 *   RA3  All readers share the pieces. A reader that finds none free reads from
 *        the database, and leaves the others their pieces.
 *   RA4  A piece may be kept when it is read for the second time within
 *        READ_AHEAD_KEEP_MS, if its whole file could be kept. New memory is
 *        slow, so a file that is read only once must not take any. A kept piece
 *        displaces only an idle one, so files that do not fit together do not
 *        displace each other in turn.
 *   RA5  READ_AHEAD_PIECES pieces are never kept, so that reading ahead goes on
 *        whatever is kept.
 *   RA6  The memory of a piece that nobody has asked for in READ_AHEAD_KEEP_MS
 *        goes back to the system. That also erases outdated content.
 *   RA7  Of READ_AHEAD_KEEP_STRIDE pieces that are read in a row, at most one is
 *        newly kept. So several reads of a file share the cost of the new memory.
 *
 * Any thread. */
#ifndef FS_MOUNT_CACHE_READ_AHEAD_H
#define FS_MOUNT_CACHE_READ_AHEAD_H

#include <sys/uio.h>

#include "fs/mount/handle/handle.h"
#include "fs/tree/tree.h"

enum {
	READ_AHEAD_PIECE_BYTES = 1 << 20,
	READ_AHEAD_PIECES = 8,
	READ_AHEAD_WINDOW = 3, /* pieces ahead of one reader */
	/* A piece that nobody has asked for in this time may be replaced. */
	READ_AHEAD_IDLE_MS = 1000,
	READ_AHEAD_KEEP_MS = 5000,
	READ_AHEAD_KEEP_STRIDE = 4,
	/* Kept pieces at most, and the share of the memory that they take. */
	READ_AHEAD_KEPT_MAX = 64,
	READ_AHEAD_KEPT_SHARE = 16,
};

/* The content of one read, in up to two pieces. */
struct read_loan {
	int count;
	struct iovec parts[2];
	struct read_piece *pieces[2];
};

/* Load a piece as fs_read() does, from one view. `out` has room for it, and
 * cannot grow. */
typedef int (*read_ahead_load)(void *context, uint64_t ino, uint64_t offset,
			       struct buffer *out, struct fs_attr *attr);

/* memory_bytes: how much the whole process may use. */
struct read_ahead *read_ahead_new(read_ahead_load load, void *context,
				  uint64_t memory_bytes);
/* Wait for the loads that are in progress. No loan may be open. */
void read_ahead_free(struct read_ahead *a);

/* A read of this range has found the file `attr`. Add it to the run, and begin
 * to load what will probably be read next. */
void read_ahead_advise(struct read_ahead *a, struct read_run *run,
		       const struct fs_attr *attr, uint64_t offset, size_t size,
		       uint64_t now_ms);
/* Lend the range until read_ahead_return(). Only the end of the file shortens
 * it. The call waits for pieces that are being loaded. False: the range is
 * empty or not all there, and the caller reads it from the database. */
[[nodiscard]] bool read_ahead_borrow(struct read_ahead *a,
				     const struct fs_attr *attr,
				     uint64_t offset, size_t size,
				     struct read_loan *loan);
/* A piece that was lent up to its last byte is kept or becomes free. */
void read_ahead_return(struct read_ahead *a, const struct read_loan *loan);

/* Carry out RA6. A thread calls this every second while any piece has memory. */
void read_ahead_expire(struct read_ahead *a, uint64_t now_ms);

#endif
