/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/node/stamper.h"

enum {
	/* Linux slews both clocks alike, so they part only by a step. */
	STEP_NS = 1000000,
	/* An election may cost the cluster clock so much, which saves most
	 * elections a second no-op. */
	UNCOUNTED_MS_MAX = 10000,
	/* Two leaders of one term must differ in their stamps (raft/core/extensions/divergence.c),
	 * even if their clocks are coarse. This is a prime. */
	UNKNOWN_NS_MAX = 999983,
};

void stamper_follow(struct stamper *s, uint64_t now_ns)
{
	s->appended_ns = now_ns;
}

void stamper_lead(struct stamper *s, uint64_t last_ns,
		  const struct stamper_time *time)
{
	s->stamp_ns = last_ns;
	/* The previous entry is gone, so nothing is counted (SP3). */
	if (last_ns == 0) {
		s->stamp_ns = 1 + time->wall_ns % UNKNOWN_NS_MAX;
		s->appended_ns = time->now_ns;
	}
}

static uint64_t continued_ns(const struct stamper *s, uint64_t now_ns)
{
	return s->stamp_ns + (now_ns - s->appended_ns);
}

uint64_t stamper_next(struct stamper *s, enum entry_kind kind,
		      const struct stamper_time *time)
{
	s->stamp_ns = s->is_after_bridge && kind == ENTRY_COMMAND
			      ? time->wall_ns
			      : continued_ns(s, time->now_ns);
	s->appended_ns = time->now_ns;
	s->is_after_bridge = kind != ENTRY_COMMAND;
	return s->stamp_ns;
}

bool stamper_wants_noop(const struct stamper *s,
			const struct stamper_time *time)
{
	if (s->is_after_bridge) {
		return (time->now_ns - s->appended_ns) / 1000000 >
		       UNCOUNTED_MS_MAX;
	}
	return time->wall_ns + STEP_NS < continued_ns(s, time->before_ns) ||
	       time->wall_ns > continued_ns(s, time->now_ns) + STEP_NS;
}
