/* SPDX-License-Identifier: Apache-2.0 */
/* Rates and latencies, from the metrics of two samples. What is not known is NAN,
 * and is shown as "-". */
#include <math.h>

#include "base/metrics/metric.h"
#include "fs/cli/top/metrics_read.h"
#include "fs/cli/top/tables.h"

struct interval {
	const char *before, *after; /* the metrics at its ends */
	double length_s;
};

/* A new daemon counts from 0 again, so its first sample is compared with none. */
static struct interval interval_of(const struct sample *before,
				   const struct sample *s)
{
	if (before->metrics == nullptr || s->taken_ms <= before->taken_ms ||
	    metrics_value(before->metrics, "start_time_seconds") !=
		    metrics_value(s->metrics, "start_time_seconds")) {
		return (struct interval){s->metrics, s->metrics, NAN};
	}
	return (struct interval){before->metrics, s->metrics,
				 (double)(s->taken_ms - before->taken_ms) /
					 1000};
}

static void add_number(struct page *p, int decimals, double value)
{
	if (isnan(value)) {
		buffer_printf(&p->text, " %10s", "-");
	} else {
		buffer_printf(&p->text, " %10.*f", decimals, value);
	}
}

static void add_row(struct page *p, const struct interval *in,
		    const char *label, double total,
		    struct metrics_latency recent)
{
	buffer_printf(&p->text, "%-16s", label);
	add_number(p, 0, total);
	add_number(p, 0, recent.count / in->length_s);
	add_number(p, 2, recent.median_s * 1000);
	add_number(p, 2, recent.p99_s * 1000);
	buffer_printf(&p->text, "\n");
}

static void add_counter(struct page *p, const struct interval *in,
			const char *label,
			double (*value_of)(const char *metrics))
{
	double total = value_of(in->after);

	add_row(p, in, label, total,
		(struct metrics_latency){total - value_of(in->before), NAN,
					 NAN});
}

/* A kind of request that has never occurred gets no row. */
static void add_histogram(struct page *p, const struct interval *in,
			  const char *label, const char *name, const char *op)
{
	double total = metrics_latency("", in->after, name, op).count;

	if (op == nullptr || total > 0) {
		add_row(p, in, label, total,
			metrics_latency(in->before, in->after, name, op));
	}
}

static double applied(const char *metrics)
{
	return metrics_value(metrics, "applied_index");
}

static double failed(const char *metrics)
{
	double sum = 0;

	for (size_t i = 0; i < METRIC_FAILURES; i++) {
		sum += metrics_value(metrics,
				     "changes_failed_total{reason=\"%s\"}",
				     metric_failure_names[i]);
	}
	return sum;
}

void rate_table(struct page *p, const struct sample *before,
		const struct sample *s)
{
	struct interval in = interval_of(before, s);

	if (s->metrics[0] == '\0') {
		buffer_printf(&p->text, "\nThis daemon reports no metrics.\n");
		return;
	}
	page_cell(p, TONE_HEADING, 0,
		  "\nON THIS NODE          TOTAL PER SECOND  MEDIAN ms     P99 "
		  "ms\n");
	add_counter(p, &in, "entries applied", applied);
	add_histogram(p, &in, "log syncs", "log_sync_seconds", nullptr);
	add_histogram(p, &in, "changes", "commit_seconds", nullptr);
	add_counter(p, &in, "changes failed", failed);
	for (size_t i = 1; i <= METRIC_OPS; i++) {
		const char *op =
			metric_op_names[i % METRIC_OPS]; /* "other" last */

		add_histogram(p, &in, op, "request_seconds", op);
	}
}
