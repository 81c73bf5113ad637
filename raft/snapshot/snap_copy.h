/* SPDX-License-Identifier: Apache-2.0 */
/* snap_copy.h - making a snapshot of this node's state, and reading it.
 *
 * A copy is a directory that the client has filled (raft/node/node.h). Its
 * files never change. A reader goes through them once, for one receiver.
 *
 * All calls block on the disk. Snapshot thread only (snap_work.h). */
#ifndef RAFT_SNAPSHOT_SNAP_COPY_H
#define RAFT_SNAPSHOT_SNAP_COPY_H

#include "raft/log/disk.h"
#include "raft/snapshot/snap_info.h"
#include "raft/snapshot/snap_wire.h"

struct snap_copy {
	struct snap_info info;
	char *path;
	struct disk *disk;
	size_t count;
	uint64_t bytes;
	struct snap_file *files; /* sorted by name */
};

/* The client's function that fills a directory: snapshot() of struct
 * node_client. */
typedef int (*snap_copy_fill)(void *context, const char *directory,
			      struct snap_info *info);

/* Have the client make a snapshot in the directory `path`. An existing
 * directory is removed first. After an error no directory is left. Errors:
 * those of the client and of the disk; STATUS_INVALID: the snapshot has a file
 * that cannot be sent;
 * STATUS_TOO_BIG. */
[[nodiscard]] int snap_copy_make(snap_copy_fill fill, void *context,
				 const char *path, struct snap_copy **copy);
/* Removes the directory, too. nullptr is fine. */
void snap_copy_free(struct snap_copy *copy);

struct snap_reader;

/* copy is lent until snap_reader_free(). pieces are what the receiver already
 * has, as in a HAVE; they are copied. */
struct snap_reader *snap_reader_new(const struct snap_copy *copy,
				    const struct snap_piece *pieces,
				    size_t count);
void snap_reader_free(struct snap_reader *r); /* nullptr is fine */

enum snap_read {
	SNAP_READ_CHUNK,
	/* A piece that the receiver has was compared; there is no chunk. */
	SNAP_READ_PIECE,
	SNAP_READ_END,
};

/* Take the next step. The data of *chunk is lent until the next call, and *sum
 * is its checksum. Errors of the disk; STATUS_SHORT: a file is shorter than it
 * was. */
[[nodiscard]] int snap_reader_next(struct snap_reader *r, size_t bytes_max,
				   enum snap_read *what,
				   struct snap_chunk *chunk, uint64_t *sum);
/* The bytes of the receiver's pieces that were found to be the same, so far. */
uint64_t snap_reader_kept(const struct snap_reader *r);

#endif
