/* SPDX-License-Identifier: Apache-2.0 */
/* metrics_read.h - finds values in the text of metrics.h, for raftfsctl. Pure. */
#ifndef FS_CLI_TOP_METRICS_READ_H
#define FS_CLI_TOP_METRICS_READ_H

#include "base/check.h"
#include "base/os/progress_bar.h"

/* Return the value of a series, or NAN if the text lacks it. The format gives its
 * name and labels, without "raftfs_". */
[[gnu::format(printf, 2, 3)]]
double metrics_value(const char *text, const char *format, ...);
/* Fill in the numbers of p, whose task is PROGRESS_BACKUP or PROGRESS_SNAPSHOT.
 * Return whether it is in progress. */
bool metrics_transfer(const char *text, struct progress *p);

/* What a histogram has counted between two texts. Without a count, the times are
 * NAN. They are interpolated within a bucket, as Prometheus does it. */
struct metrics_latency {
	double count, median_s, p99_s;
};
/* before is "" to count from the daemon's start. op may be nullptr. */
struct metrics_latency metrics_latency(const char *before, const char *text,
				       const char *name, const char *op);

#endif
