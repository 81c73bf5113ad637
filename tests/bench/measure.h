/* SPDX-License-Identifier: Apache-2.0 */
/* measure.h - collects latencies and prints them as "NAME VALUE UNIT" lines. */
#ifndef TESTS_BENCH_MEASURE_H
#define TESTS_BENCH_MEASURE_H

#include <stddef.h>
#include <stdint.h>

/* The samples of one thread. Those that do not fit are only counted. */
struct samples {
	uint32_t *ns;
	size_t space, kept;
	uint64_t count;
};

int64_t clock_ns(void);
void samples_init(struct samples *s, size_t space);
void samples_add(struct samples *s, int64_t ns);
void samples_deinit(struct samples *s);
/* Print NAME.p50 and NAME.p99 in microseconds, and NAME.rate, over all
 * samples. */
void samples_print(const char *name, struct samples *all, size_t count,
		   int64_t elapsed_ns);
/* Print what went wrong with `what`, and exit. */
[[noreturn]] void die(const char *what);
/* Return `memory`, or exit if it is nullptr. */
void *allocated(void *memory);

#endif
