/* SPDX-License-Identifier: Apache-2.0 */
/* snap_stage.h - the directory in which a received snapshot is put together.
 *
 * Files from an earlier attempt are compared only by their content. It does not
 * matter to which snapshot they belonged: most files of one leader's snapshots
 * are the same.
 *
 *   G1  A file counts as good in two cases: all of it was written and had the
 *       hash that the sender gave, or it was found here and the sender did not
 *       send it again.
 *   G2  After snap_stage_finish() has returned 0, every file is good and
 *       durable, and the directory holds nothing else.
 *   G3  At most STAGE_SYNC_BYTES are written between two syncs.
 *   G4  Files are written in their order, each at most once.
 *
 * All calls block on the disk. Snapshot thread only (snap_work.h). */
#ifndef RAFT_SNAPSHOT_SNAP_STAGE_H
#define RAFT_SNAPSHOT_SNAP_STAGE_H

#include "raft/log/disk.h"
#include "raft/snapshot/snap_wire.h"

enum { STAGE_SYNC_BYTES = 4 << 20 };

struct snap_stage;

/* disk is the directory, lent until snap_stage_free(). files, as in an offer,
 * are copied. stop is called from time to time and returns true to end a long
 * call early; it may be nullptr. */
struct snap_stage *snap_stage_new(struct disk *disk,
				  const struct snap_file *files, size_t count,
				  bool (*stop)(void *context), void *context);
void snap_stage_free(struct snap_stage *s); /* nullptr is fine */

/* Examine the files in the directory: remove those that are of no use, and list
 * the others in pieces, which has space for `count` of them. STATUS_ENDED:
 * stopped. Errors of the disk. */
[[nodiscard]] int snap_stage_scan(struct snap_stage *s,
				  struct snap_piece *pieces,
				  size_t *piece_count);
/* The bytes that are still missing if the sender confirms all pieces. */
uint64_t snap_stage_missing(const struct snap_stage *s);

/* Write a chunk. It must continue the file that is being written, or begin a
 * later one (G4), at 0 or at the end of the piece that was found.
 * STATUS_INVALID: it does neither. STATUS_CORRUPT: the file is complete but its
 * hash is wrong; it has been removed. Errors of the disk. */
[[nodiscard]] int snap_stage_write(struct snap_stage *s,
				   const struct snap_chunk *chunk);
/* Everything has been received: make it durable. STATUS_SHORT: something is
 * missing. STATUS_ENDED: stopped. Errors of the disk. */
[[nodiscard]] int snap_stage_finish(struct snap_stage *s);

#endif
