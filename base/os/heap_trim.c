/* SPDX-License-Identifier: Apache-2.0 */
#include "base/os/heap_trim.h"

#include <errno.h>
#include <malloc.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/os/proc.h"

/* --- Trimming by size ----------------------------------------------------- */

enum {
	ARENAS = 4,
	MEASURE_BYTES = 8 << 20, /* allocated between two measurements */
};

static atomic_size_t unmeasured_bytes;
static pthread_mutex_t measure_lock = PTHREAD_MUTEX_INITIALIZER;
static uint64_t smallest_bytes; /* resident; protected by measure_lock */

/* Return 0 if it is unknown. */
static uint64_t resident_bytes(void)
{
	struct proc_memory memory;

	return proc_memory(PROC_SELF, &memory)
		       ? memory.resident_pages * (uint64_t)sysconf(_SC_PAGESIZE)
		       : 0;
}

static void trim_if_grown(void)
{
	uint64_t bytes = resident_bytes();

	if (bytes > HEAP_TRIM_RESIDENT_BYTES &&
	    bytes * 100 > smallest_bytes * (100 + HEAP_TRIM_GROWTH_PERCENT)) {
		(void)malloc_trim(0);
		smallest_bytes = resident_bytes();
	} else if (bytes < smallest_bytes) {
		smallest_bytes = bytes;
	}
}

static void on_large_block(size_t size)
{
	int saved_errno = errno;

	if (atomic_fetch_add(&unmeasured_bytes, size) + size >= MEASURE_BYTES) {
		/* Wait for a trim in progress, or the heap could outgrow it. */
		pthread_mutex_lock(&measure_lock);
		atomic_store(&unmeasured_bytes, 0);
		trim_if_grown();
		pthread_mutex_unlock(&measure_lock);
	}
	errno = saved_errno;
}

void heap_trim_limit_growth(void)
{
	/* Another allocator, such as a sanitizer's, may refuse. */
	(void)mallopt(M_ARENA_MAX, ARENAS);
	mem_observe_large(on_large_block);
}

/* --- Trimming by time ----------------------------------------------------- */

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
