/* SPDX-License-Identifier: Apache-2.0 */
/* snap_work.h - the snapshot thread, which does the disk work of snapshots.
 *
 * It carries out one job at a time. Each job is short, except those of the
 * client, which make, verify and load a state. The event loop adds the jobs and
 * collects them. */
#ifndef RAFT_SNAPSHOT_SNAP_WORK_H
#define RAFT_SNAPSHOT_SNAP_WORK_H

#include <stdint.h>
#include <sys/queue.h>

struct snap_work;

struct snap_job {
	STAILQ_ENTRY(snap_job) link;
	void (*run)(struct snap_job *job); /* on the snapshot thread */
	/* Called once, by snap_work_collect() or snap_work_stop(). The job then
	 * belongs to its owner again. ran is false if the thread ended before
	 * it ran the job. */
	void (*done)(struct snap_job *job, bool ran);
};

/* ready is called on the snapshot thread when there is a job to collect. It
 * must not block. */
struct snap_work *snap_work_start(void (*ready)(void *context), void *context);
/* Wait for the running job, then call done() for all remaining jobs and
 * free w. */
void snap_work_stop(struct snap_work *w);

/* Queue a job. Jobs run in the order of the calls. job is lent until its
 * done(). */
void snap_work_add(struct snap_work *w, struct snap_job *job);
void snap_work_collect(struct snap_work *w);
/* Should a long job end early? It asks this after each step that may take long
 * on a slow disk. */
bool snap_work_stopping(struct snap_work *w);
/* How often snap_work_stopping() was called. While this number rises, the disk
 * is making progress. Any thread. */
uint64_t snap_work_steps(const struct snap_work *w);

#endif
