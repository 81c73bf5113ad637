/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/core/extensions/flight.h"

#include "raft/core/min_max.h"

enum { SLOWEST_BYTES_PER_MS = 125 }; /* 1 Mbit/s */

void flight_init(struct flight *f, raft_ms now)
{
	*f = (struct flight){.limit_bytes = FLIGHT_FIRST_BYTES, .used = now};
}

uint64_t flight_limit(const struct flight *f, raft_ms now)
{
	uint64_t halvings = (now - f->used) / FLIGHT_KEPT_MS;

	if (f->limit_bytes <= FLIGHT_FIRST_BYTES) {
		return f->limit_bytes;
	}
	return larger(halvings < 64 ? f->limit_bytes >> halvings : 0,
		      FLIGHT_FIRST_BYTES);
}

bool flight_is_long(const struct flight *f, uint64_t bytes, raft_ms now)
{
	uint64_t limit = flight_limit(f, now);

	/* Even the least limit must lead to marks, or it would never grow. */
	return bytes >
	       larger(limit / 8, smaller(limit / 2, FLIGHT_LEAST_BYTES));
}

void flight_mark(struct flight *f, uint64_t bytes, raft_ms now)
{
	f->marked = now;
	f->marked_bytes = bytes;
}

void flight_forget(struct flight *f)
{
	f->marked_bytes = 0;
}

/* How long an answer to a mark may take: the slack and the round-trip time. The
 * latter is limited, because it may have been measured while other
 * traffic filled the link. */
static uint64_t time_for(const struct flight *f, uint32_t slack_ms)
{
	return slack_ms + smaller(f->trip_ms, 2 * (uint64_t)slack_ms);
}

/* FL4. The data of other connections on the same link looks like a longer round
 * trip, so this allows at most one more slack. */
static void raise_trip(struct flight *f, uint32_t slack_ms, uint64_t took)
{
	f->trip_ms = larger(f->trip_ms, smaller(took, slack_ms));
}

void flight_passed(struct flight *f, uint64_t bytes, uint32_t slack_ms,
		   raft_ms now)
{
	uint64_t limit = flight_limit(f, now);
	uint64_t took = now - f->marked;
	/* Another connection may have begun to send at the same time. */
	uint64_t ahead = bytes + FLIGHT_FIRST_BYTES + FLIGHT_FIRST_BYTES / 4;

	if ((limit == FLIGHT_FIRST_BYTES || limit == FLIGHT_LEAST_BYTES) &&
	    took > f->trip_ms + ahead / SLOWEST_BYTES_PER_MS) {
		raise_trip(f, slack_ms, took);
	}
}

/* FL4. On a link that is full, half of the bytes take half of the time. A time
 * that still changes by more than a quarter proves nothing. */
static void compare_late(struct flight *f, uint32_t slack_ms, uint64_t took)
{
	if (took <= time_for(f, slack_ms)) {
		f->late_bytes = 0;
	} else if (f->late_bytes == 0 || took < f->late_ms * 3 / 4 ||
		   took > f->late_ms * 5 / 4) {
		f->late_bytes = f->marked_bytes;
		f->late_ms = took;
	} else if (f->marked_bytes <= f->late_bytes / 2) {
		raise_trip(f, slack_ms, took);
	}
}

void flight_arrived(struct flight *f, uint32_t slack_ms, raft_ms now)
{
	uint64_t limit = flight_limit(f, now);
	uint64_t took = now - f->marked;
	uint64_t carried = 2 * f->marked_bytes; /* at most, FL1 */
	uint64_t time;

	if (f->marked_bytes == 0) {
		return;
	}
	if (took < f->trip_ms) { /* the round trip takes at most that */
		f->trip_ms = took;
	}
	flight_passed(f, f->marked_bytes, slack_ms, now);
	compare_late(f, slack_ms, took);
	time = time_for(f, slack_ms);
	if (took > 0) {
		carried = smaller(carried, f->marked_bytes * time / took);
	}
	flight_forget(f);
	if (carried < limit && took <= time) {
		return; /* too little was sent to show what the link can do */
	}
	f->limit_bytes = larger(larger(carried, limit / 2),
				FLIGHT_LEAST_BYTES); /* by at most half (FL2) */
	f->used = now;
}

void flight_trip(struct flight *f, uint64_t trip_ms)
{
	if (f->trip_ms == 0 || trip_ms < f->trip_ms) {
		f->trip_ms = trip_ms;
	} else {
		f->trip_ms += (trip_ms - f->trip_ms + 7) / 8;
	}
}
