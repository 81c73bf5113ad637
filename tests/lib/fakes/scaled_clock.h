/* SPDX-License-Identifier: Apache-2.0 */
/* scaled_clock.h - replaces base/clock.h with a clock whose speed a test sets.
 *
 * While the clock stands still, no timeout expires. So a test can show that an
 * answer waits for none, however busy the machine is. The timers of libuv and
 * the wall clock keep the real time. Any thread may call. */
#ifndef TESTS_LIB_FAKES_SCALED_CLOCK_H
#define TESTS_LIB_FAKES_SCALED_CLOCK_H

#include <stdint.h>

/* 0 stops the clock. At first the factor is 1. */
void scaled_clock_set_speed(unsigned factor);
void scaled_clock_advance(uint64_t ms);

#endif
