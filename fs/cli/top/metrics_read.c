/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/top/metrics_read.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SERIES_BYTES = 256, BUCKETS_MAX = 64 };

struct buckets {
	size_t count;
	double bounds[BUCKETS_MAX];
	double sums[BUCKETS_MAX]; /* of this bucket and all below */
};

/* The text begins with a comment, so a newline precedes each series. */
double metrics_value(const char *text, const char *format, ...)
{
	char series[SERIES_BYTES], start[SERIES_BYTES + 16];
	const char *line;
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(series, sizeof series, format, arguments);
	va_end(arguments);
	(void)snprintf(start, sizeof start, "\nraftfs_%s ", series);
	line = strstr(text, start);
	return line != nullptr ? strtod(line + strlen(start), nullptr) : NAN;
}

static uint64_t transfer_value(const char *text, const char *name,
			       enum progress_task task)
{
	double value =
		metrics_value(text, "transfer_%s{kind=\"%s\"}", name,
			      task == PROGRESS_BACKUP ? "backup" : "snapshot");

	return value > 0 ? (uint64_t)value : 0;
}

bool metrics_transfer(const char *text, struct progress *p)
{
	p->done = transfer_value(text, "done_bytes", p->task);
	p->total = transfer_value(text, "size_bytes", p->task);
	return transfer_value(text, "running", p->task) != 0;
}

/* The bounds come from the text, because the daemon may be of another release. */
static void read_buckets(const char *text, const char *start, struct buckets *b)
{
	while (b->count < BUCKETS_MAX &&
	       (text = strstr(text, start)) != nullptr) {
		text += strlen(start);
		b->bounds[b->count] = strtod(text, nullptr);
		b->sums[b->count++] =
			strtod(text + strcspn(text, " "), nullptr);
	}
}

static double time_at(const struct buckets *b, double rank)
{
	double bound = 0, sum = 0;

	if (rank <= 0) {
		return NAN;
	}
	for (size_t i = 0; i < b->count && isfinite(b->bounds[i]); i++) {
		if (b->sums[i] >= rank) {
			return bound + (b->bounds[i] - bound) * (rank - sum) /
					       (b->sums[i] - sum);
		}
		bound = b->bounds[i];
		sum = b->sums[i];
	}
	return bound;
}

struct metrics_latency metrics_latency(const char *before, const char *text,
				       const char *name, const char *op)
{
	struct buckets old = {}, now = {};
	char start[SERIES_BYTES];
	double count = 0;

	if (op != nullptr) {
		(void)snprintf(start, sizeof start,
			       "\nraftfs_%s_bucket{op=\"%s\",le=\"", name, op);
	} else {
		(void)snprintf(start, sizeof start, "\nraftfs_%s_bucket{le=\"",
			       name);
	}
	read_buckets(before, start, &old);
	read_buckets(text, start, &now);
	for (size_t i = 0; i < now.count; i++) {
		now.sums[i] -= old.sums[i];
		count = now.sums[i];
	}
	return (struct metrics_latency){count, time_at(&now, count * 0.5),
					time_at(&now, count * 0.99)};
}
