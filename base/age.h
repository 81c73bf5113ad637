/* SPDX-License-Identifier: Apache-2.0 */
/* age.h - the age of a stamp on the cluster clock (kv/apply/cluster_clock.h).
 *
 * Records from before the clock's start have wall time in the same fields. The clock
 * starts above any wall time, so a stamp shows by its value which kind it is, and no
 * record has to be rewritten. */
#ifndef BASE_AGE_H
#define BASE_AGE_H

#include <stdint.h>

constexpr uint64_t AGE_CLOCK_START_S = 10000000000;
constexpr uint64_t AGE_CLOCK_START_NS = AGE_CLOCK_START_S * 1000000000;

static inline bool age_is_cluster_time(uint64_t time_ns)
{
	return time_ns >= AGE_CLOCK_START_NS;
}

/* Return a stamp on the clock that now_ns is of. Wall time cannot be trusted, so on the
 * cluster clock it counts as the clock's start. */
static inline uint64_t age_stamp_ns(uint64_t now_ns, uint64_t stamp_ns)
{
	return age_is_cluster_time(now_ns) && !age_is_cluster_time(stamp_ns)
		       ? AGE_CLOCK_START_NS
		       : stamp_ns;
}

/* A wall time in the future counts as old as it is far away, so that a clock that was
 * wrong once does not stop things for years. */
static inline uint64_t age_of_ms(uint64_t now_ns, uint64_t stamp_ns)
{
	stamp_ns = age_stamp_ns(now_ns, stamp_ns);
	if (stamp_ns > now_ns && age_is_cluster_time(stamp_ns)) {
		return 0; /* now_ns is an estimate, or was read earlier */
	}
	return (now_ns > stamp_ns ? now_ns - stamp_ns : stamp_ns - now_ns) /
	       1000000;
}

#endif
