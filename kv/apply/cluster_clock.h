/* SPDX-License-Identifier: Apache-2.0 */
/* cluster_clock.h - the replicated clock from which all ages are taken.
 *
 * It adds up the differences between the stamps of the entries. Leaders choose their
 * stamps so that these are monotonic time (raft/node/stamper.h).
 *
 *   CC1  The clock starts at AGE_CLOCK_START_NS (base/age.h), with the entry that
 *        raises the level to CLUSTER_CLOCK_LEVEL.
 *   CC2  It never goes back, and never runs faster than the leaders' monotonic clocks.
 *        No setting of a wall clock moves it.
 *   CC3  It may be slow: it stands still while all nodes are off, and an election can
 *        cost it a little.
 *
 * So nothing expires early, and a wrong wall clock leaves only wrong dates behind. The
 * clock advances only with entries. Between them, a node estimates it with its own
 * monotonic clock, so that an idle leader writes an entry only when something is due. */
#ifndef KV_APPLY_CLUSTER_CLOCK_H
#define KV_APPLY_CLUSTER_CLOCK_H

#include "raft/log/entry.h"

enum { CLUSTER_CLOCK_LEVEL = 7 };

struct cluster_clock {
	uint64_t now_ns; /* 0: it has not started */
	/* Of the last entry. */
	uint64_t stamp_ns;
	bool is_after_bridge;
};

/* Call this for each entry from CLUSTER_CLOCK_LEVEL on. */
void cluster_clock_advance(struct cluster_clock *c, const struct entry *e);

#endif
