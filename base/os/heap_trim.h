/* SPDX-License-Identifier: Apache-2.0 */
/* heap_trim.h - returns the free memory of the heap to the system, once after each
 * burst of work, and whenever the process grows too large.
 *
 * By itself, glibc shrinks the heap only from its end. So a few blocks of a cache
 * keep all that was freed below them. A trim locks the heap, and the pages must be
 * faulted in again later. It therefore waits for a period in which the process is
 * idle. Reads are work, too, so the measure is processor time. A process that is
 * never idle is trimmed twice a minute, because its heap would otherwise stay as
 * large as it has ever been.
 *
 * A struct heap_trim is for one thread. */
#ifndef BASE_OS_HEAP_TRIM_H
#define BASE_OS_HEAP_TRIM_H

#include <stdint.h>

enum {
	HEAP_TRIM_PERIOD_MS = 5000,
	HEAP_TRIM_BUSY_PERCENT =
		5, /* of one core; below it, a period is idle */
	HEAP_TRIM_BUSY_PERIODS_MAX = 6,
	/* Users allow 256 MiB, which includes the shared memory for a takeover. */
	HEAP_TRIM_RESIDENT_BYTES = 184 << 20,
	HEAP_TRIM_GROWTH_PERCENT = 15,
};

/* It begins as all zeros. */
struct heap_trim {
	uint64_t began_ms;     /* the current period */
	uint64_t processor_ms; /* of the process, when it began */
	unsigned busy_periods; /* since the last trim */
	bool is_wanted;
};

/* Keep free memory from inflating the process. Call this before the first thread is
 * started.
 *
 * Threads take turns at the same work, so each of glibc's arenas grows to the peak of
 * that work. With a single arena, parallel readers would wait for its lock. So there
 * are a few, and a thread that allocates large blocks (base/mem.h) trims them if more
 * than HEAP_TRIM_RESIDENT_BYTES are resident. A timer would be too late for that on a
 * fast machine. A process may really need so much, so it must also have grown by
 * HEAP_TRIM_GROWTH_PERCENT from its smallest size since the last such trim. */
void heap_trim_limit_growth(void);

/* The processor time that all threads of this process have used. */
uint64_t heap_trim_processor_ms(void);
/* Much may have been freed, although the process was not busy. */
void heap_trim_request(struct heap_trim *t);
/* Call this about once a second, with clock_ms() and heap_trim_processor_ms().
 * Return whether it has trimmed the heap. */
bool heap_trim_watch(struct heap_trim *t, uint64_t now_ms,
		     uint64_t processor_ms);

#endif
