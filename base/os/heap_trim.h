/* SPDX-License-Identifier: Apache-2.0 */
/* heap_trim.h - returns the free memory of the heap to the system, once after each
 * burst of work.
 *
 * By itself, glibc shrinks the heap only from its end. So a few blocks of a cache
 * keep all that was freed below them. A trim locks the heap, and the pages must be
 * faulted in again later. It therefore waits for a period in which the process is
 * idle. Reads are work, too, so the measure is processor time. A process that is
 * never idle is trimmed twice a minute, because its heap would otherwise stay as
 * large as it has ever been.
 *
 * For one thread. */
#ifndef BASE_OS_HEAP_TRIM_H
#define BASE_OS_HEAP_TRIM_H

#include <stdbool.h>
#include <stdint.h>

enum {
	HEAP_TRIM_PERIOD_MS = 5000,
	HEAP_TRIM_BUSY_PERCENT =
		5, /* of one core; below it, a period is idle */
	HEAP_TRIM_BUSY_PERIODS_MAX = 6,
};

/* It begins as all zeros. */
struct heap_trim {
	uint64_t began_ms;     /* the current period */
	uint64_t processor_ms; /* of the process, when it began */
	unsigned busy_periods; /* since the last trim */
	bool is_wanted;
};

/* Let the threads share a few arenas. Threads take turns at the same
 * work, so with an arena for each, every arena would grow to the peak of that work.
 * With a single one, parallel readers would wait for its lock.
 * Call this before the first thread is started. */
void heap_trim_limit_arenas(void);

/* The processor time that all threads of this process have used. */
uint64_t heap_trim_processor_ms(void);
/* Much may have been freed, although the process was not busy. */
void heap_trim_request(struct heap_trim *t);
/* Call this about once a second, with clock_ms() and heap_trim_processor_ms().
 * Return whether it has trimmed the heap. */
bool heap_trim_watch(struct heap_trim *t, uint64_t now_ms,
		     uint64_t processor_ms);

#endif
