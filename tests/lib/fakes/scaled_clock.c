/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/lib/fakes/scaled_clock.h"

#include <pthread.h>
#include <time.h>

#include "base/check.h"
#include "base/clock.h"

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static unsigned speed = 1;
static uint64_t real_ns, scaled_ns; /* at the last update */

static uint64_t read_ns(clockid_t clock)
{
	struct timespec t;

	CHECK(clock_gettime(clock, &t) == 0);
	return (uint64_t)t.tv_sec * 1000000000U + (uint64_t)t.tv_nsec;
}

/* The lock is held. */
static void update(void)
{
	uint64_t now_ns = read_ns(CLOCK_BOOTTIME);

	scaled_ns += speed * (now_ns - real_ns);
	real_ns = now_ns;
}

void scaled_clock_set_speed(unsigned factor)
{
	pthread_mutex_lock(&lock);
	update();
	speed = factor;
	pthread_mutex_unlock(&lock);
}

void scaled_clock_advance(uint64_t ms)
{
	pthread_mutex_lock(&lock);
	scaled_ns += ms * 1000000;
	pthread_mutex_unlock(&lock);
}

uint64_t clock_ns(void)
{
	uint64_t now_ns;

	pthread_mutex_lock(&lock);
	update();
	now_ns = scaled_ns;
	pthread_mutex_unlock(&lock);
	return now_ns;
}

uint64_t clock_ms(void)
{
	return clock_ns() / 1000000;
}

uint64_t clock_wall_ns(void)
{
	return read_ns(CLOCK_REALTIME);
}
