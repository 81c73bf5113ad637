/* SPDX-License-Identifier: Apache-2.0 */
/* snap_pace.h - limits the bytes a second that all transfers of a leader send
 * together. It allows only small bursts, to make up for a late timer. Pure. */
#ifndef RAFT_SNAPSHOT_SNAP_PACE_H
#define RAFT_SNAPSHOT_SNAP_PACE_H

#include "raft/core/raft.h"

struct snap_pace {
	uint64_t rate;	 /* bytes a second, above 0 */
	uint64_t budget; /* bytes that may be sent at time `at` */
	raft_ms at;	 /* time of the last call */
};

/* May that many bytes be sent now? If so, they are deducted from the budget.
 * Unused budget is kept for 50 ms, in addition to the bytes of one call. now
 * never falls. */
[[nodiscard]] bool snap_pace_take(struct snap_pace *p, raft_ms now,
				  uint64_t bytes);
/* After snap_pace_take() has returned false: the milliseconds until it will
 * return true, at least 1. */
raft_ms snap_pace_wait(const struct snap_pace *p, uint64_t bytes);

#endif
