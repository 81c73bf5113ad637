/* SPDX-License-Identifier: Apache-2.0 */
/* random.h - a small deterministic generator of random numbers (splitmix64).
 * Equal seeds give equal timeouts, so a test can be repeated. The numbers are
 * not fit for secrets. */
#ifndef RAFT_CORE_RANDOM_H
#define RAFT_CORE_RANDOM_H

#include <stdint.h>

uint64_t random_next(uint64_t *state);
/* A number in [low, low + range), nearly uniform. range > 0. */
uint64_t random_from(uint64_t *state, uint64_t low, uint64_t range);

#endif
