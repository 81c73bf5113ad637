/* SPDX-License-Identifier: Apache-2.0 */
#include "base/os/heap_trim.h"

#include <malloc.h>
#include <time.h>

#include "base/check.h"

void heap_trim_limit_arenas(void)
{
	/* Another allocator, such as a sanitizer's, may refuse. */
	(void)mallopt(M_ARENA_MAX, 4);
}

uint64_t heap_trim_processor_ms(void)
{
	struct timespec t;

	CHECK(clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t) == 0);
	return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

void heap_trim_request(struct heap_trim *t)
{
	t->is_wanted = true;
}

bool heap_trim_watch(struct heap_trim *t, uint64_t now_ms,
		     uint64_t processor_ms)
{
	uint64_t period_ms = now_ms - t->began_ms;
	uint64_t used_ms = processor_ms - t->processor_ms;
	bool is_busy = used_ms * 100 >= period_ms * HEAP_TRIM_BUSY_PERCENT;
	bool is_due;

	if (period_ms < HEAP_TRIM_PERIOD_MS) {
		return false;
	}
	t->began_ms = now_ms;
	t->processor_ms = processor_ms;
	is_due = is_busy ? ++t->busy_periods == HEAP_TRIM_BUSY_PERIODS_MAX
			 : t->is_wanted;
	t->is_wanted = is_busy;
	if (!is_due) {
		return false;
	}
	t->busy_periods = 0;
	(void)malloc_trim(0);
	return true;
}
