/* SPDX-License-Identifier: Apache-2.0 */
/* acked_index_file.h - the file `notes`: how far members have acknowledged the
 * log.
 *
 * The core's acked indexes (raft/core/extensions/acked_index.h) survive a restart in this file.
 * It also has the time of its last write, which tells how old the disk's
 * content is.
 *
 *   NF1  The file is written in place and seldom synced. A power cut can lose
 *        the newest acked indexes. That is safe, because a missing acked index
 *        restricts no node (raft/core/extensions/acked_index.h). The file is synced when an
 *        acked index shows that this node itself has lost entries, and when an
 *        old disk gets its first date. Other writes wait while a snapshot is
 *        made or loaded, so a crash in that time loses acked indexes, too.
 *   NF2  Writes alternate between two slots, so an incomplete write leaves the
 *        previous one intact.
 *   NF3  If the file is missing or its checksum fails, it counts as empty:
 *        there are no acked indexes, and there is no date.
 *
 * Used by one thread at a time. */
#ifndef RAFT_LOG_ACKED_INDEX_FILE_H
#define RAFT_LOG_ACKED_INDEX_FILE_H

#include "raft/core/raft.h"
#include "raft/log/disk.h"

struct acked_index_file {
	struct disk *disk;
	struct disk_file *file; /* nullptr: closed or unusable */
	uint64_t writes;	/* so far, by all processes */
	uint64_t written_s;	/* wall clock of the last one; 0: never */
	size_t count;
	struct raft_acked_index acked_indexes[LIMIT_PEERS];
};

/* Open the file, or create it, and read it. STATUS_IO, STATUS_NO_SPACE and
 * others; the node can continue without the file. */
[[nodiscard]] int acked_index_file_open(struct acked_index_file *f,
					struct disk *disk);
void acked_index_file_close(struct acked_index_file *f);
/* Replace the acked indexes in the file; now_s is the time of the wall clock.
 * If the write fails, the old acked indexes remain, and the next call writes
 * all of them (NF1). */
void acked_index_file_write(struct acked_index_file *f,
			    const struct raft_acked_index *acked_indexes,
			    size_t count, uint64_t now_s);
/* Sync the file, for acked indexes that must not be forgotten. A failure is
 * ignored. */
void acked_index_file_sync(struct acked_index_file *f);

#endif
