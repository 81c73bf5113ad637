/* SPDX-License-Identifier: Apache-2.0 */
/* applied_times.h - by when had this node applied a log index?
 *
 * Every node keeps these samples. So a new leader knows how long ago an entry was
 * applied, and elections do not restart the timers of the machine (machine.h,
 * kv_timers). A restart of the node does.
 *
 * Recent samples are dense, and older ones are APPLIED_TIMES_COARSE_MS apart. An
 * answer is never too early, and too late by at most one such step.
 *
 * These functions take no lock and read no clock. The struct begins as zeros. */
#ifndef KV_APPLY_APPLIED_TIMES_H
#define KV_APPLY_APPLIED_TIMES_H

#include <stddef.h>
#include <stdint.h>

enum {
	APPLIED_TIMES_SAMPLES = 1024, /* in each ring */
	APPLIED_TIMES_FINE_MS = 80,
	APPLIED_TIMES_COARSE_MS = 10000,
	/* What was applied longer ago may count as only this old. */
	APPLIED_TIMES_SPAN_MS =
		(APPLIED_TIMES_SAMPLES - 1) * APPLIED_TIMES_COARSE_MS,
};

struct applied_times_ring {
	struct applied_times_sample {
		uint64_t index;
		uint64_t time_ms;
	} at[APPLIED_TIMES_SAMPLES];
	uint64_t count; /* of all samples so far */
};

struct applied_times {
	struct applied_times_ring fine, coarse;
};

/* Report the applied index, at each tick. now_ms is of a monotonic clock, and
 * must be read after the index. */
void applied_times_add(struct applied_times *t, uint64_t applied,
		       uint64_t now_ms);
/* Return a time by which the index was applied; UINT64_MAX: none is known yet. */
uint64_t applied_times_find(const struct applied_times *t, uint64_t index);

#endif
