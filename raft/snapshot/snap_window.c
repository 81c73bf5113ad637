/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/snapshot/snap_window.h"

#include <sys/param.h>

enum { CHUNKS_PER_LIMIT = 4 }; /* so that the link is not idle until an ACK */

void snap_window_init(struct snap_window *w, uint32_t slack_ms,
		      uint64_t trip_ms, raft_ms now)
{
	*w = (struct snap_window){.slack_ms = slack_ms, .answered_at = now};
	flight_init(&w->flight, now);
	flight_trip(&w->flight, trip_ms);
}

size_t snap_window_chunk_bytes(const struct snap_window *w, raft_ms now)
{
	uint64_t limit = flight_limit(&w->flight, now);

	if (w->sent - w->taken >= limit ||
	    w->ends[w->count % SNAP_WINDOW_CHUNKS] > w->taken) {
		return 0;
	}
	return MIN(limit / CHUNKS_PER_LIMIT, SNAP_CHUNK_BYTES);
}

void snap_window_sent(struct snap_window *w, size_t bytes, raft_ms now)
{
	if (bytes == 0) {
		return;
	}
	w->sent += bytes;
	w->ends[w->count++ % SNAP_WINDOW_CHUNKS] = w->sent;
	if (w->flight.marked_bytes != 0) {
		return;
	}
	if (snap_window_chunk_bytes(w, now) == 0) {
		flight_mark(&w->flight, w->sent - w->taken, now);
		w->measured = w->sent;
	} else if (w->sent - w->answered >= flight_limit(&w->flight, now)) {
		/* A fast link never lets the window fill, but its chunks must grow too. */
		flight_mark(&w->flight, w->sent - w->answered, w->answered_at);
		w->measured = w->sent;
	}
}

bool snap_window_ack(struct snap_window *w, uint64_t taken, raft_ms now)
{
	if (taken < w->taken || taken > w->sent) {
		return false;
	}
	w->taken = taken;
	if (w->flight.marked_bytes != 0 && taken >= w->measured) {
		flight_arrived(&w->flight, w->slack_ms, now);
		w->answered = taken;
		w->answered_at = now;
	}
	return true;
}
