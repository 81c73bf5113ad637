/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/apply/applied_times.h"

static const struct applied_times_sample *
sample(const struct applied_times_ring *ring, uint64_t number)
{
	return &ring->at[number % APPLIED_TIMES_SAMPLES];
}

static void add(struct applied_times_ring *ring, uint64_t step_ms,
		struct applied_times_sample next)
{
	const struct applied_times_sample *last = sample(ring, ring->count - 1);

	if (ring->count == 0 || (next.index > last->index &&
				 next.time_ms >= last->time_ms + step_ms)) {
		ring->at[ring->count++ % APPLIED_TIMES_SAMPLES] = next;
	}
}

void applied_times_add(struct applied_times *t, uint64_t applied,
		       uint64_t now_ms)
{
	struct applied_times_sample next = {applied, now_ms};

	add(&t->fine, APPLIED_TIMES_FINE_MS, next);
	add(&t->coarse, APPLIED_TIMES_COARSE_MS, next);
}

/* Return the time of the oldest sample that has reached the index. */
static uint64_t find(const struct applied_times_ring *ring, uint64_t index)
{
	uint64_t low = ring->count > APPLIED_TIMES_SAMPLES
			       ? ring->count - APPLIED_TIMES_SAMPLES
			       : 0;
	uint64_t high = ring->count;

	while (low < high) {
		uint64_t middle = low + (high - low) / 2;

		if (sample(ring, middle)->index < index) {
			low = middle + 1;
		} else {
			high = middle;
		}
	}
	return low < ring->count ? sample(ring, low)->time_ms : UINT64_MAX;
}

uint64_t applied_times_find(const struct applied_times *t, uint64_t index)
{
	uint64_t fine_ms = find(&t->fine, index);
	uint64_t coarse_ms = find(&t->coarse, index);

	return fine_ms < coarse_ms ? fine_ms : coarse_ms;
}
