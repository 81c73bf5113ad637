/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/status/clock_skew.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "kv/status/status.h"

/* A clock relative to the leader's. */
struct reading {
	uint64_t node;
	int64_t ahead_ms;
};

int64_t clocks_compare(uint64_t sent_ms, uint64_t now_ms, uint64_t own_wall_ms,
		       uint64_t leader_wall_ms)
{
	int64_t half_trip = (int64_t)(now_ms - sent_ms) / 2;
	int64_t ahead = (int64_t)(own_wall_ms - leader_wall_ms) - half_trip;

	if (ahead > half_trip) {
		return ahead - half_trip;
	}
	return ahead < -half_trip ? ahead + half_trip : 0;
}

static int by_clock(const void *a, const void *b)
{
	const struct reading *x = a;
	const struct reading *y = b;

	return (x->ahead_ms > y->ahead_ms) - (x->ahead_ms < y->ahead_ms);
}

bool clocks_far(int64_t a, int64_t b)
{
	return a > b + CLOCKS_OFF_MS || b > a + CLOCKS_OFF_MS;
}

/* Do more than half of the clocks agree with the middle one? If not, it is not
 * known which are right. */
static bool has_majority(const struct reading *sorted, size_t count,
			 int64_t middle)
{
	size_t near = 0;

	for (size_t i = 0; i < count; i++) {
		near += clocks_far(sorted[i].ahead_ms, middle) ? 0 : 1;
	}
	return 2 * near > count;
}

/* Collect the reported clocks, including the leader's own, and sort them.
 * *heard is the number of nodes that could report one. */
static size_t collect(const struct keepalives *r, uint64_t self,
		      uint64_t since_ms,
		      struct reading all[KEEPALIVES_SESSIONS + 1],
		      size_t *heard)
{
	const struct keepalives_entry *at;
	size_t count = 0;

	*heard = 1;
	all[count++] = (struct reading){.node = self};
	for (at = r->sessions; at != nullptr; at = at->hh.next) {
		if (at->node == 0 || at->heard_ms < since_ms) {
			continue;
		}
		++*heard;
		if (at->compared) {
			all[count++] = (struct reading){at->node, at->ahead_ms};
		}
	}
	qsort(all, count, sizeof *all, by_clock);
	return count;
}

/* Return for how long no majority has agreed. */
static uint64_t undecided_for(struct clocks *c, bool decided, uint64_t now_ms)
{
	if (decided) {
		c->undecided_ms = 0;
	} else if (c->undecided_ms == 0) {
		c->undecided_ms = now_ms;
	}
	return decided ? 0 : now_ms - c->undecided_ms;
}

void clocks_check(struct clocks *c, const struct keepalives *r, uint64_t self,
		  uint64_t since_ms, uint64_t now_ms, struct clocks_off *off)
{
	struct reading all[KEEPALIVES_SESSIONS + 1];
	size_t heard;
	size_t count = collect(r, self, since_ms, all, &heard);
	int64_t middle = all[count / 2].ahead_ms;
	bool decided = has_majority(all, count, middle);
	uint64_t undecided_ms = undecided_for(c, decided, now_ms);

	*off = (struct clocks_off){.verdict = CLOCKS_UNKNOWN};
	if (2 * count <= heard || (!decided && undecided_ms < CLOCKS_ASK_MS)) {
		return;
	}
	off->verdict = decided ? CLOCKS_DECIDED : CLOCKS_UNDECIDED;
	middle = decided ? middle : 0; /* 0 is the leader's clock */
	for (size_t i = 0; i < count && off->count < COMMAND_CLOCKS; i++) {
		if (clocks_far(all[i].ahead_ms, middle)) {
			off->nodes[off->count] = all[i].node;
			off->ahead_ms[off->count++] = all[i].ahead_ms - middle;
		}
	}
}

static bool is_same(const struct clocks_off *a, const struct clocks_off *b)
{
	return a->count == b->count &&
	       (a->count == 0 || a->verdict == b->verdict) &&
	       memcmp(a->nodes, b->nodes, a->count * sizeof *a->nodes) == 0;
}

bool clocks_take(struct clocks *c, const struct clocks_off *off,
		 uint64_t now_ms)
{
	bool should_log =
		!is_same(&c->off, off) ||
		(off->count > 0 && now_ms - c->logged_ms >= CLOCKS_LOG_MS);

	if (off->verdict == CLOCKS_UNKNOWN) {
		return false;
	}
	c->off = *off;
	c->verdict_ms = now_ms;
	if (should_log) {
		c->logged_ms = now_ms;
	}
	return should_log;
}

void kv_clocks_text(const struct kv_status *status, struct buffer *out)
{
	const char *separator = "";
	bool ahead = false;

	for (size_t i = 0; i < status->node.member_count; i++) {
		const struct node_member *m = &status->node.members[i];
		int64_t ms = status->clock_ahead_ms[i];

		if (ms != 0) {
			buffer_printf(out, "%s%s is %" PRId64 " s %s",
				      separator, m->name,
				      ((ms > 0 ? ms : -ms) + 500) / 1000,
				      ms > 0 ? "ahead" : "behind");
			separator = ", ";
			ahead = ms > 0;
		}
	}
	if (separator[0] != '\0' && status->clocks_undecided) {
		buffer_printf(out, "%s the leader %s, or that one is wrong",
			      ahead ? " of" : "", status->leader);
	}
}
