/* SPDX-License-Identifier: Apache-2.0 */
/* saver.h - does all writes of the log: group commit.
 *
 * All saves queued at one moment become one record with one sync. No timer
 * delays a save to collect more of them. If a sync fails for any reason but a
 * lack of space, the process exits with one line (log_fatal), because it cannot
 * know what is on the disk.
 *
 * The work is queued first, and then done on whichever thread calls
 * saver_work(). A thread of the saver's prepares the log's segments
 * (preparer.h). */
#ifndef RAFT_LOG_SAVER_H
#define RAFT_LOG_SAVER_H

#include "raft/log/log.h"
#include "raft/log/vote_file.h"

struct saver;

/* Called in saver_work() after each sync: all saves up to seq are durable.
 * saver_work() then returns without another access to the disk. */
typedef void (*saver_done)(void *context, raft_seq seq);
/* Called in saver_work() after a compaction: the log now begins after
 * base. */
typedef void (*saver_compacted)(void *context, struct raft_pos base);
/* Called in saver_work() when a write of a save or a reset was refused for
 * lack of space. May block. True: it has freed some space, and the write is
 * tried again at once, before another program takes that space. If that fails
 * too, or no space could be freed, the next attempt follows after
 * SAVER_RETRY_MS. Meanwhile nothing is reported as durable, so the core sees a
 * slow disk. */
typedef bool (*saver_full)(void *context);
enum { SAVER_RETRY_MS = 100 };

/* vote_file is saved after each change of the log's term or vote (vote_file.h,
 * VF1). It is lent until saver_stop(); nullptr: there is none. */
struct saver *saver_start(struct log *log, struct vote_file *vote_file,
			  saver_done done, saver_compacted compacted,
			  saver_full full, void *context);
/* These two are called on one thread at a time. saver_work() needs work. It
 * writes one record, or does one other piece of work, and blocks on the
 * disk. */
bool saver_has_work(struct saver *s);
void saver_work(struct saver *s);
/* From now on, drop the work for which there is no space, as saver_stop() does.
 * No more may be queued. Any thread. */
void saver_stop_waiting(struct saver *s);
/* Finish the queued work, then stop and free the saver. Blocks until then. Work
 * for which there is no space is dropped: such a save or reset was never
 * reported as done. The log then ends before the entries that a dropped save
 * was to replace. */
void saver_stop(struct saver *s);

/* Queue a save. The saver takes over the references of the record's entries and
 * copies the array. seq must rise with each call. Never blocks on the disk. */
void saver_save(struct saver *s, raft_seq seq, const struct log_record *record);
/* Queue a compaction (log_compact) after the saves queued so far. All entries
 * that it drops must already be durable on this node, because the compaction
 * may overtake a save that waits for space. */
void saver_compact(struct saver *s, raft_index index);
/* Queue a reset (log_reset) after the work queued so far. done is called in
 * saver_work() once the reset is durable. The caller must not pass a position
 * that the log refuses; that is a bug. */
typedef void (*saver_reset_done)(void *context, struct raft_pos base);
void saver_reset(struct saver *s, struct raft_pos pos, saver_reset_done done);
/* Queue one call of log_wipe(). wiped is called in saver_work(): with index if
 * that has succeeded, and with 0 if it must be repeated. */
typedef void (*saver_wiped)(void *context, raft_index index);
void saver_wipe(struct saver *s, raft_index index, saver_wiped wiped);
/* Queue a change of vote_file->others after the work queued so far. */
void saver_others(struct saver *s, bool others);
#endif
