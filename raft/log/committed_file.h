/* SPDX-License-Identifier: Apache-2.0 */
/* committed_file.h - the file `committed`: how far this node has ever applied.
 *
 * The log stores the commit index only with its next save. A daemon that is
 * killed before that may have applied, and shown to its users, more than its
 * log knows to be committed. This file closes the gap: it is written before
 * entries are handed out to be applied. That write survives a crash of the
 * process. Against a power cut, the file is synced within a second, unless the
 * log has stored the index by then (raft/node/deliver.c). The file only ever
 * names entries that are committed and durable in this log.
 *
 * Used by one thread at a time: the one that opens the log, then the one that
 * delivers entries or ends the loading of a snapshot. */
#ifndef RAFT_LOG_COMMITTED_FILE_H
#define RAFT_LOG_COMMITTED_FILE_H

#include "raft/core/raft.h"
#include "raft/log/disk.h"

struct committed_file {
	struct disk *disk;
	struct disk_file *file; /* nullptr: closed */
	raft_index index;
};

/* Open the file, or create it at its full size. index is set to what the file
 * says, and to 0 when its checksum fails (a torn write, or a new file), which
 * is not an error. Errors: those of the disk, such as STATUS_IO and
 * STATUS_NO_SPACE. */
[[nodiscard]] int committed_file_open(struct committed_file *f,
				      struct disk *disk);
void committed_file_close(struct committed_file *f);
/* The log has just been begun anew, so the index in the file belongs to an
 * earlier log. Durable on return, so that the old index does not come back
 * after a power cut. After an error of the disk, which problem describes,
 * the new log must not be used, and f may only be closed. */
[[nodiscard]] int committed_file_reset(struct committed_file *f,
				       struct buffer *problem);
/* Call this before the entries up to index are applied. A failed write is
 * ignored: it loses nothing that is durable. */
void committed_file_set(struct committed_file *f, raft_index index);
/* Make the index durable. A failure is ignored, too. Another thread may set the
 * index meanwhile. */
void committed_file_sync(const struct committed_file *f);

#endif
