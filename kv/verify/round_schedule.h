/* SPDX-License-Identifier: Apache-2.0 */
/* round_schedule.h - decides when the leader begins a round. Pure.
 *
 * A round is due when a user requests one, SCHEDULE_SETTLE_MS after a member
 * has started or loaded a snapshot, and a day after the last. It waits until
 * the present round has ended. After a round that found a wrong member, it
 * also waits for SCHEDULE_SETTLE_MS, because a new round would take the verdict
 * away before that member can act on it.
 *
 * Rounds that no user has requested take at most 1 % of any day. Each adds 200
 * times its duration to a debt that passing time pays off, and the debt may
 * reach one day. So a day has at most 0.5 % from its own time, and 0.5 % on
 * credit. Every node keeps this account, because any may become the leader. */
#ifndef KV_VERIFY_ROUND_SCHEDULE_H
#define KV_VERIFY_ROUND_SCHEDULE_H

#include "kv/verify/round_report.h"

enum {
	SCHEDULE_DAY_MS = 24 * 3600 * 1000,
	SCHEDULE_SETTLE_MS = 5000,
	/* The entry of a round may be lost with a leader. */
	SCHEDULE_AGAIN_MS = 5000,
};

/* It begins as all zeros, except for last_ms. Times are those of clock_ms(). */
struct round_schedule {
	uint64_t last_ms; /* when the last round began, or this node started */
	uint64_t not_before_ms;
	uint64_t paid_ms;  /* when the debt will be 0 */
	uint64_t cost_ms;  /* what the last round added, or would have */
	bool is_requested; /* the last round was */
};

/* Is a round due, if none is running? wish is the strongest of all members. */
bool schedule_is_due(const struct round_schedule *s, enum round_wish wish,
		     uint64_t now_ms);

void schedule_on_proposed(struct round_schedule *s, uint64_t now_ms);
void schedule_on_began(struct round_schedule *s, bool is_requested,
		       uint64_t now_ms);
void schedule_on_ended(struct round_schedule *s, enum kv_verdict verdict,
		       uint64_t now_ms);

#endif
