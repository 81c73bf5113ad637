/* SPDX-License-Identifier: Apache-2.0 */
#include "base/os/disk_priority.h"

#include <poll.h>
#include <stdatomic.h>
#include <stddef.h>

#include "base/clock.h"
#include "base/limits.h"

enum { LATE_MS = 400, POLL_MS = 10 };

/* When a background write first met the urgent one, or one of these. So the urgent
 * side, which is much more frequent, reads no clock. */
enum { NO_WRITE, NOT_MET };
static _Atomic uint64_t met_ms;

void disk_priority_begin(void)
{
	met_ms = NOT_MET;
}

void disk_priority_end(void)
{
	met_ms = NO_WRITE;
}

bool disk_priority_is_claimed(uint64_t now_ms)
{
	uint64_t since_ms = NOT_MET;

	if (atomic_compare_exchange_strong(&met_ms, &since_ms, now_ms)) {
		return false;
	}
	return since_ms != NO_WRITE && now_ms >= since_ms + LATE_MS &&
	       now_ms < since_ms + LIMIT_DISK_STALL_MS;
}

/* The polls are counted, so that the wait ends even if the clock stands still. */
void disk_priority_yield(void)
{
	int polls = LIMIT_DISK_STALL_MS / POLL_MS;

	while (polls-- > 0 && disk_priority_is_claimed(clock_ms())) {
		(void)poll(nullptr, 0, POLL_MS);
	}
}
