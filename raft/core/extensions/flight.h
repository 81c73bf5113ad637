/* SPDX-License-Identifier: Apache-2.0 */
/* flight.h - how many bytes may be in flight to one peer. Pure.
 *
 * A message that is sent behind data arrives only after the data. So the bytes
 * in flight are limited to what the link carries in a short time, called the
 * slack. To measure that, the sender now and then sends a message without data,
 * the mark, behind the data. The answer to the mark shows how long both took
 * together. Even an answer that waits for no data takes the round-trip time.
 * That time is allowed on top of the slack, because a link with a high latency
 * need not be slow.
 *
 *   FL1  The limit is small at first. It at most doubles with each mark that is
 *        answered in time.
 *   FL2  If the answer is late, the limit falls towards what the link carries
 *        in the time allowed. It falls by at most half with each mark, because
 *        a busy machine may have paused once.
 *   FL3  The limit halves regularly while nothing needs it, because the link
 *        may have become slow meanwhile.
 *   FL4  The round trip may become longer, and a busy link gives no chance to
 *        measure it alone. If it exceeded the time allowed, every answer would
 *        be late and the limit would never grow. So an answer that its bytes
 *        cannot explain counts as a round trip. That is so if a few bytes take
 *        longer than on the slowest link, or if answers stay as late as they
 *        were with twice the bytes. A full link can look the same, so this adds
 *        at most one slack. A rise beyond two slacks is learned only slowly,
 *        in pauses. */
#ifndef RAFT_CORE_EXTENSIONS_FLIGHT_H
#define RAFT_CORE_EXTENSIONS_FLIGHT_H

#include "raft/core/raft.h"

enum {
	FLIGHT_FIRST_BYTES = 8 << 10, /* 66 ms at 1 Mbit/s */
	FLIGHT_LEAST_BYTES = 4 << 10,
	FLIGHT_KEPT_MS = 1000, /* the limit halves after each of these (FL3) */
};

struct flight {
	uint64_t limit_bytes;
	raft_ms used;	       /* when a measurement last confirmed the limit */
	uint64_t trip_ms;      /* round-trip time without data in flight */
	raft_ms marked;	       /* when the last mark was sent */
	uint64_t marked_bytes; /* in flight before it; 0: no mark is out */
	/* The earlier late answer with which FL4 compares; 0: none. */
	uint64_t late_bytes, late_ms;
};

void flight_init(struct flight *f, raft_ms now);
uint64_t flight_limit(const struct flight *f, raft_ms now);

/* Would a message behind so many bytes wait for a large part of the slack? */
bool flight_is_long(const struct flight *f, uint64_t bytes, raft_ms now);

/* A mark has been sent behind so many bytes. */
void flight_mark(struct flight *f, uint64_t bytes, raft_ms now);
/* The mark is still out, but the first `bytes` before it have just arrived. */
void flight_passed(struct flight *f, uint64_t bytes, uint32_t slack_ms,
		   raft_ms now);
/* The mark is answered, so everything that was sent before it has arrived. */
void flight_arrived(struct flight *f, uint32_t slack_ms, raft_ms now);
/* The mark will not be answered. */
void flight_forget(struct flight *f);
/* A message that waited for no data was answered after this time. */
void flight_trip(struct flight *f, uint64_t trip_ms);

#endif
