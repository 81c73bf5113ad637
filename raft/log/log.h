/* SPDX-License-Identifier: Apache-2.0 */
/* log.h - the durable Raft log: term, vote, commit index and entries.
 *
 * The log is a sequence of segment files ("log-%016x", the number in hex) of
 * one fixed size. A segment is allocated and all zero before use. So a save is
 * one write and one fdatasync inside allocated blocks, and space that was never
 * written is known to be zero. A save is one record {term, vote, keep, commit,
 * entries}. Its checksum is chained to the record before it and depends on the
 * number of the segment.
 *
 *   L1  A record is written only after the one before it is synced, so only the
 *       last record can be torn.
 *   L2  A record never spans segments.
 *   L3  An invalid record is a torn tail, and is cut, if it is in the newest
 *       segment, no valid record follows it, and it has the marks of an
 *       incomplete write (segment.h); any other invalid record is reported as
 *       damage.
 *   L4  The term never falls; the vote changes within a term only from none;
 *       entries are contiguous; terms do not fall along the log.
 *   L5  Every byte acknowledged by log_save() is read back or reported as
 *       damage.
 *   L6  After a failed write or sync, the content of the disk is unknown, and
 *       the kernel may return data that is not on the disk. The bytes count
 *       again only after all of them have been written and synced anew, by this
 *       process (log_save) or by the next one (log_open).
 *
 * log_save, log_compact and log_reset are called by the saver alone
 * (saver.h), log_read and log_state by any thread. Source: Raft paper, section
 * 5.1. */
#ifndef RAFT_LOG_LOG_H
#define RAFT_LOG_LOG_H

#include "raft/core/raft.h"
#include "raft/log/disk.h"
#include "raft/log/entry.h"

struct log;

struct log_config {
	struct disk *disk;	/* lent until log_close() */
	uint32_t segment_bytes; /* >= twice the largest record, see below */
	uint64_t seed;		/* of a new log's checksums; 0: random */
};

/* The content of one save: raft_action.save with its payloads. */
struct log_record {
	struct raft_hard hard;
	raft_index commit;
	raft_index keep;	/* entries above are discarded first */
	struct entry **entries; /* indexes keep+1, keep+2, ... */
	size_t count;
};

/* The largest record: the payloads of its entries, plus 64 bytes for each
 * entry. */
enum { LOG_RECORD_BYTES_MAX = LIMIT_FRAME_BYTES };

/* Open the log and recover it (L3). If the directory holds no segment, begin a
 * new log. problem receives one line for the user: what is damaged and where
 * (file, offset), or what was cut. STATUS_CORRUPT: damage. STATUS_VERSION:
 * written in another format. STATUS_IO, STATUS_NO_SPACE, STATUS_DENIED. */
[[nodiscard]] int log_open(const struct log_config *config, struct log **log,
			   struct buffer *problem);
/* Writes nothing, so recovery is the same after a close as after a crash. */
void log_close(struct log *log);

/* The durable state, as of recovery or the last save. */
struct log_state {
	struct raft_hard hard;
	raft_index commit;
	struct raft_pos base; /* the entry before the first one held */
	raft_index last;
	uint64_t bytes; /* on disk, all segments */
	uint32_t segments;
};
void log_state(const struct log *log, struct log_state *state);
/* The terms of the entries as runs, and their payload sizes, for raft_boot. The
 * caller releases both arrays with mem_free(). */
void log_runs(const struct log *log, struct raft_run **runs, size_t *run_count,
	      uint32_t **sizes, size_t *size_count);

/* Write one record and sync it: durable on return.
 *
 * STATUS_NO_SPACE: the disk has no space for the record. The log is unchanged,
 * and this save or another one may be tried later. If the log is opened again
 * before another save succeeds, it may contain this record, in full.
 *
 * After any other error the log is poisoned: every later save fails, and the
 * process must exit. The save is never retried.
 *
 * The record's keep must be at least base and at most last, and not below the
 * commit index. Its bytes must be at most log_record_bytes_max(). A commit
 * index below the saved one leaves the saved one unchanged. */
[[nodiscard]] int log_save(struct log *log, const struct log_record *record);
/* Call this after giving up, for lack of space, a save that would have
 * discarded the entries above `keep`. The entries it was to replace were never
 * committed and must not be taken for committed ones. So the log now ends at
 * keep; on the disk it does so from the next save on. */
void log_disown(struct log *log, raft_index keep);
/* LOG_RECORD_BYTES_MAX, or less if the segments are small. */
size_t log_record_bytes_max(const struct log *log);
/* After log_save, log_compact or log_reset failed: one line that says what
 * failed, and where. Lent until the next call; the saver only. */
const char *log_problem(struct log *log);

/* The term of the entry at index, which may be the base; 0: the log does not
 * hold it. Any thread. */
raft_term log_term(const struct log *log, raft_index index);

/* The index up to which entries must be dropped, in whole segments and oldest
 * first, so that at most `bytes` of files remain. 0: none. The segment in use
 * always remains. Any thread. */
raft_index log_excess(const struct log *log, uint64_t bytes);

/* The log index of the newest entry of that kind below `below`; 0: the log
 * holds none. Any thread. */
raft_index log_find(const struct log *log, enum entry_kind kind,
		    raft_index below);

/* Read the entry at index. The caller gets one reference. STATUS_NOT_FOUND:
 * index is outside (base, last]. STATUS_CORRUPT, STATUS_IO. */
[[nodiscard]] int log_read(struct log *log, raft_index index,
			   struct entry **entry);

/* Drop entries up to index, oldest first and only in whole segments. Entries
 * above `index` and the segment in use always remain. log_state() then has the
 * new base. The files may be kept for reuse. A crash midway leaves a valid log.
 * STATUS_NO_SPACE: the file system needs space to remove a file; the next call
 * tries again. Other errors poison the log. */
[[nodiscard]] int log_compact(struct log *log, raft_index index);

/* The last entry of the segment that holds the entry at index. 0: there is no
 * such segment, or it is the one in use. Any thread. */
raft_index log_segment_end(const struct log *log, raft_index index);

/* Work towards a log whose files have nothing of the entries up to index. If
 * the segment in use holds that entry, the next one is begun, so that
 * log_compact() can drop it. If it is dropped, a file that was kept for reuse is
 * removed. This never waits for log_prepare(). The saver only.
 *
 * 0: the files have nothing of these entries. STATUS_PENDING: call it again
 * after log_compact() or log_prepare(). Other errors as for log_compact(). */
[[nodiscard]] int log_wipe(struct log *log, raft_index index);

/* Drop all entries, so that the log is empty after pos, which is committed.
 * Term and vote remain. Durable on return. A crash midway leaves the log as it
 * was before the reset or as it is after it. The saver only.
 *
 * STATUS_INVALID: pos is below the commit index, or its term is above the
 * log's. STATUS_NO_SPACE: the disk has no space for a segment; nothing has
 * changed. Other errors poison the log, as in log_save(). */
[[nodiscard]] int log_reset(struct log *log, struct raft_pos pos);

/* The next segment is usually prepared in advance, by one other thread
 * (preparer.h). If it is not ready when a save needs it, the save prepares it.
 * When log_wants_spare() is true, log_prepare() makes the file. A failure
 * (STATUS_NO_SPACE and others) has no effect on the log. Any thread. */
bool log_wants_spare(struct log *log);
[[nodiscard]] int log_prepare(struct log *log);

/* Even a failed attempt to make a segment fills the disk for a moment. That stops a flush of
 * the state, without which the log cannot be cut. After this call, a segment that would leave
 * little free space is refused with STATUS_NO_SPACE, up to LOG_REFUSALS_MAX times in a row.
 * So it is for callers that try again. No other thread may use the log yet. */
void log_leave_space(struct log *log);
/* In so many attempts, the saver releases enough of the reserve even on a full disk. */
enum { LOG_REFUSALS_MAX = 5 };

#endif
