/* SPDX-License-Identifier: Apache-2.0 */
/* min_max.h - for the core, which includes no header of the system such as <sys/param.h>. */
#ifndef RAFT_CORE_MIN_MAX_H
#define RAFT_CORE_MIN_MAX_H

#include <stdint.h>

static inline uint64_t smaller(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

static inline uint64_t larger(uint64_t a, uint64_t b)
{
	return a > b ? a : b;
}

#endif
