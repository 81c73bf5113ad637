/* SPDX-License-Identifier: Apache-2.0 */
/* clock_skew.h - finds the nodes whose wall clock is wrong.
 *
 * The leader's clock stamps all files. The leader sends its time with each
 * answer to a keep-alive. A follower compares its own clock with that, allows
 * for the round trip, and reports the difference with its next keep-alive. So
 * the leader knows all clocks relative to its own. If more than half of the
 * clocks agree, their time counts as correct. The leader tells all nodes which
 * clocks differ from it.
 *
 * These functions take no lock and read no clock: the caller holds the lock and
 * passes all times. */
#ifndef KV_STATUS_CLOCK_SKEW_H
#define KV_STATUS_CLOCK_SKEW_H

#include "kv/keepalives.h"

enum {
	CLOCKS_OFF_MS = 3000, /* a larger difference is an error */
	/* Wait that long for more nodes to report, so that there may be a
	 * majority. */
	CLOCKS_ASK_MS = 5000,
	/* The warning is repeated after that long. */
	CLOCKS_LOG_MS = 3600 * 1000,
};

struct clocks {
	struct clocks_off off; /* the last verdict other than CLOCKS_UNKNOWN */
	uint64_t verdict_ms;   /* when that was; 0: never */
	/* As leader: since when no majority agrees; 0: one does. */
	uint64_t undecided_ms;
	/* When a verdict was last logged; 0: never. */
	uint64_t logged_ms;
	/* This node's clock relative to the leader's, for the next
	 * keep-alive. */
	bool compared;
	int64_t ahead_ms;
};

/* Return how far this node's clock is ahead of the leader's, which was read
 * between sent_ms and now_ms (clock_ms). The measurement is uncertain by half
 * the round trip, so the result is moved towards 0 by that much. */
int64_t clocks_compare(uint64_t sent_ms, uint64_t now_ms, uint64_t own_wall_ms,
		       uint64_t leader_wall_ms);

/* Do two clocks differ by more than CLOCKS_OFF_MS? */
bool clocks_far(int64_t a, int64_t b);

/* As the leader, decide which clocks are off, from what nodes have reported
 * since since_ms. CLOCKS_UNDECIDED is returned only after no majority has
 * agreed for CLOCKS_ASK_MS. */
void clocks_check(struct clocks *c, const struct keepalives *r, uint64_t self,
		  uint64_t since_ms, uint64_t now_ms, struct clocks_off *off);

/* Store a verdict unless it is CLOCKS_UNKNOWN. Return whether it should be
 * logged now. */
bool clocks_take(struct clocks *c, const struct clocks_off *off,
		 uint64_t now_ms);

#endif
