/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/verify/round_schedule.h"

enum { COST_FACTOR = 200 };

/* A round that costs more than a day can run only without any debt. */
static bool can_afford(const struct round_schedule *s, uint64_t now_ms)
{
	return s->paid_ms <= now_ms ||
	       s->paid_ms - now_ms + s->cost_ms <= SCHEDULE_DAY_MS;
}

bool schedule_is_due(const struct round_schedule *s, enum round_wish wish,
		     uint64_t now_ms)
{
	if (now_ms < s->not_before_ms) {
		return false;
	}
	if (wish == WISH_REQUESTED) {
		return true;
	}
	return (wish == WISH_AUTOMATIC ||
		now_ms >= s->last_ms + SCHEDULE_DAY_MS) &&
	       can_afford(s, now_ms);
}

void schedule_on_proposed(struct round_schedule *s, uint64_t now_ms)
{
	s->not_before_ms = now_ms + SCHEDULE_AGAIN_MS;
}

void schedule_on_began(struct round_schedule *s, bool is_requested,
		       uint64_t now_ms)
{
	s->last_ms = now_ms;
	s->not_before_ms = 0;
	s->is_requested = is_requested;
}

void schedule_on_ended(struct round_schedule *s, enum kv_verdict verdict,
		       uint64_t now_ms)
{
	uint64_t cost_ms =
		now_ms > s->last_ms ? COST_FACTOR * (now_ms - s->last_ms) : 0;

	/* A requested round may have run faster than the next one will. */
	if (!s->is_requested || cost_ms > s->cost_ms) {
		s->cost_ms = cost_ms;
	}
	if (!s->is_requested) {
		s->paid_ms =
			(s->paid_ms > s->last_ms ? s->paid_ms : s->last_ms) +
			s->cost_ms;
	}
	if (verdict == KV_VERDICT_DIFFERENT || verdict == KV_VERDICT_DAMAGED) {
		s->not_before_ms = now_ms + SCHEDULE_SETTLE_MS;
	}
}
