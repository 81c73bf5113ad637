/* SPDX-License-Identifier: Apache-2.0 */
/* snap_intake.h - passes a snapshot that is being received to the disk.
 *
 * The event loop calls these functions. The snapshot thread (snap_work.h)
 * carries out the work in the order of the calls, in a stage of its own
 * (snap_stage.h). snap_work_collect() then delivers the answers on the event
 * loop. Work that the thread had not done when it ended is not answered.
 *
 *   IN1  The work that waits for the thread is bounded: at most
 *        SNAP_WINDOW_BYTES, in no more chunks than a sender can have in
 *        progress.
 *   IN2  After a failure nothing more is done: all work that waits is answered
 *        with STATUS_ENDED. */
#ifndef RAFT_SNAPSHOT_SNAP_INTAKE_H
#define RAFT_SNAPSHOT_SNAP_INTAKE_H

#include "raft/snapshot/snap_wire.h"
#include "raft/snapshot/snap_work.h"

struct snap_intake;

struct snap_intake_answers {
	/* STATUS_NO_SPACE: the disk has too little space for the snapshot and
	 * for the log in the meantime. Other errors: those of snap_stage_scan()
	 * and of creating the directory. */
	void (*scanned)(void *context, int rc);
	/* rc is that of snap_stage_write(). */
	void (*written)(void *context, int rc, size_t bytes);
	/* rc is that of snap_stage_finish(). */
	void (*finished)(void *context, int rc);
};

/* work, directory and answers are lent until snap_intake_free(). files, as in
 * an offer, are copied. */
struct snap_intake *snap_intake_new(struct snap_work *work,
				    const char *directory,
				    const struct snap_file *files, size_t count,
				    const struct snap_intake_answers *answers,
				    void *context);
/* The intake must be idle. nullptr is fine. The files in the directory remain. */
void snap_intake_free(struct snap_intake *i);
/* Is no work of it in progress? */
bool snap_intake_idle(const struct snap_intake *i);

/* Call this first: examine the files of earlier attempts. Creates the directory
 * if necessary. */
void snap_intake_scan(struct snap_intake *i);
/* After the scan: the pieces that are there, and how many bytes are still
 * missing if the sender confirms all of them. */
const struct snap_piece *snap_intake_pieces(const struct snap_intake *i,
					    size_t *count);
uint64_t snap_intake_missing(const struct snap_intake *i);
/* Write a chunk, which is copied. False: no more is accepted now (IN1). */
[[nodiscard]] bool snap_intake_write(struct snap_intake *i,
				     const struct snap_chunk *chunk);
/* Call this last: everything has been received. */
void snap_intake_finish(struct snap_intake *i);

#endif
