/* SPDX-License-Identifier: Apache-2.0 */
#include "base/metrics/metric.h"

#include <stddef.h>

#include "base/clock.h"
#include "base/status.h"

struct metrics process_metrics;

const uint32_t metric_bounds_us[METRIC_BOUNDS] = {
	10,    25,    50,    100,    250,    500,    1000,    2500,    5000,
	10000, 25000, 50000, 100000, 250000, 500000, 1000000, 2500000, 5000000,
};

const char *const metric_op_names[METRIC_OPS] = {
	[METRIC_OTHER] = "other",     [METRIC_LOOKUP] = "lookup",
	[METRIC_GETATTR] = "getattr", [METRIC_SETATTR] = "setattr",
	[METRIC_OPEN] = "open",	      [METRIC_CREATE] = "create",
	[METRIC_READ] = "read",	      [METRIC_WRITE] = "write",
	[METRIC_REMOVE] = "remove",   [METRIC_RENAME] = "rename",
	[METRIC_READDIR] = "readdir", [METRIC_XATTR] = "xattr",
	[METRIC_LOCK] = "lock",
};

const char *const metric_failure_names[METRIC_FAILURES] = {
	"timed_out",  "outcome_unknown", "no_space",
	"overloaded", "interrupted",	 "other",
};
static const int failure_statuses[METRIC_FAILURES - 1] = {
	STATUS_TIMED_OUT, STATUS_UNKNOWN,     STATUS_NO_SPACE,
	STATUS_FULL,	  STATUS_INTERRUPTED,
};

void metrics_start(void)
{
	process_metrics.started_ns = clock_wall_ns();
}

uint64_t metric_begin(void)
{
	return process_metrics.started_ns != 0 ? clock_ns() : 0;
}

void metric_add(struct metric_latency *l, uint64_t duration_ns)
{
	size_t i = 0;

	while (i < METRIC_BOUNDS &&
	       duration_ns > metric_bounds_us[i] * 1000ULL) {
		i++;
	}
	atomic_fetch_add_explicit(&l->buckets[i], 1, memory_order_relaxed);
	atomic_fetch_add_explicit(&l->sum_ns, duration_ns,
				  memory_order_relaxed);
}

void metric_end(struct metric_latency *l, uint64_t began_ns)
{
	if (began_ns != 0) {
		metric_add(l, clock_ns() - began_ns);
	}
}

void metric_end_change(int status, uint64_t began_ns)
{
	size_t i = 0;

	if (status == 0) {
		metric_end(&process_metrics.commit, began_ns);
	} else if (began_ns != 0 && status != STATUS_SESSION_ENDED) {
		while (i < METRIC_FAILURES - 1 &&
		       failure_statuses[i] != status) {
			i++;
		}
		process_metrics.failures[i]++;
	}
}

void metric_begin_transfer(struct metric_transfer *t, uint64_t done_bytes,
			   uint64_t size_bytes)
{
	t->done_bytes = done_bytes;
	t->size_bytes = size_bytes;
	t->is_running = true;
}
