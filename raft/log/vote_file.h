/* SPDX-License-Identifier: Apache-2.0 */
/* vote_file.h - the file `promise`: a second copy of the log's term and vote.
 *
 * A damaged log no longer tells in which term this node has voted, and for
 * whom. A node that does not know that must never vote again. So this file
 * stores both as well, and also whether the cluster has another voter, from
 * which this node could be repaired.
 *
 *   VF1  It is written after the log's record is durable, and before that is
 *        reported to anyone. So it is never ahead of the log, and never behind
 *        a vote that was sent.
 *   VF2  It is one sector, written in place. If its checksum fails, nothing is
 *        known. It is read only when the log cannot be read, so only damage to
 *        both loses the vote.
 *
 * Used by one thread at a time: the one that opens the log, then the saver. */
#ifndef RAFT_LOG_VOTE_FILE_H
#define RAFT_LOG_VOTE_FILE_H

#include "raft/core/raft.h"
#include "raft/log/disk.h"

struct vote_file {
	struct disk *disk;
	struct disk_file *file; /* nullptr: closed */
	bool known;		/* the file was valid, or has been saved */
	/* This process has saved the values. Until then they may be only in
	 * memory. */
	bool is_saved;
	struct raft_hard hard;
	bool others; /* the cluster has another voter than this node */
};

/* Open the file, or create it. An invalid file is no error. STATUS_IO,
 * STATUS_NO_SPACE and others. */
[[nodiscard]] int vote_file_open(struct vote_file *f, struct disk *disk);
void vote_file_close(struct vote_file *f);
/* Save term, vote and others: durable on return. Values that this process has
 * saved already are not written again. If there is no space to rewrite the
 * values that were read at the start, they remain as they are, and that is no
 * error. After an error, also STATUS_NO_SPACE, the file has the old values or
 * the new ones. */
[[nodiscard]] int vote_file_save(struct vote_file *f, struct raft_hard hard,
				 bool others);

#endif
