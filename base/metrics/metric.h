/* SPDX-License-Identifier: Apache-2.0 */
/* metric.h - what this process counts for its metrics (docs/monitoring.md).
 *
 * Any thread may count, with any lock held. A duration costs two readings of the
 * clock and two atomic additions. No clock is read before metrics_start(), so
 * the metrics do not change the course of a simulated run. No decision depends
 * on them. */
#ifndef BASE_METRICS_METRIC_H
#define BASE_METRICS_METRIC_H

#include <stdatomic.h>
#include <stdint.h>

enum { METRIC_BOUNDS = 18 };
extern const uint32_t metric_bounds_us[METRIC_BOUNDS];

/* A duration is in the first bucket whose bound it does not exceed, or else in
 * the last one. */
struct metric_latency {
	_Atomic uint64_t buckets[METRIC_BOUNDS + 1];
	_Atomic uint64_t sum_ns;
};

/* The numbers remain after the transfer has ended. */
struct metric_transfer {
	atomic_bool is_running;
	_Atomic uint64_t done_bytes, size_bytes;
};

enum metric_op {
	METRIC_OTHER,
	METRIC_LOOKUP,
	METRIC_GETATTR,
	METRIC_SETATTR,
	METRIC_OPEN,
	METRIC_CREATE,
	METRIC_READ,
	METRIC_WRITE,
	METRIC_REMOVE,
	METRIC_RENAME,
	METRIC_READDIR,
	METRIC_XATTR,
	METRIC_LOCK,
	METRIC_OPS,
};
extern const char *const metric_op_names[METRIC_OPS];

enum { METRIC_FAILURES = 6 };
extern const char *const metric_failure_names[METRIC_FAILURES];

struct metrics {
	uint64_t started_ns; /* since 1970; 0: not started */
	struct metric_latency log_sync, commit, requests[METRIC_OPS];
	_Atomic uint64_t failures[METRIC_FAILURES];
	_Atomic uint64_t leader_changes;
	/* Changes that could not be replayed, and raised IN_ATTRIB instead
	 * (fs/mount/inotify/inotify.h, MI3). */
	_Atomic uint64_t inotify_approximations;
	_Atomic uint64_t leader_commit; /* the highest that a leader has sent */
	struct metric_transfer backup, snapshot;
};
extern struct metrics process_metrics;

/* Call it before any thread counts. */
void metrics_start(void);
/* Return the began_ns for the two functions below. They ignore 0. */
uint64_t metric_begin(void);
void metric_end(struct metric_latency *l, uint64_t began_ns);
/* Count a proposal that has completed with this status. */
void metric_end_change(int status, uint64_t began_ns);
void metric_add(struct metric_latency *l, uint64_t duration_ns);

void metric_begin_transfer(struct metric_transfer *t, uint64_t done_bytes,
			   uint64_t size_bytes);

#endif
