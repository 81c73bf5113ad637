/* SPDX-License-Identifier: Apache-2.0 */
/* preparer.h - the thread that keeps the log's next segment ready.
 *
 * It makes the file of the next segment in advance (log_prepare), at low
 * priority, so that a save seldom waits for it. After a failure it logs
 * one warning and tries again every PREPARE_RETRY_MS. It never makes the
 * process exit: a save that needs the segment makes it itself, and only a
 * failure there counts. */
#ifndef RAFT_LOG_PREPARER_H
#define RAFT_LOG_PREPARER_H

#include "raft/log/log.h"

struct preparer;

/* log is lent until preparer_stop(). The thread checks at once whether a
 * segment is missing. */
struct preparer *preparer_start(struct log *log);
/* The prepared segment has been used. Any thread; never blocks for long. */
void preparer_wake(struct preparer *p);
void preparer_stop(struct preparer *p);

#endif
