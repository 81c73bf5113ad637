/* SPDX-License-Identifier: Apache-2.0 */
/* snap_window.h - how much of a snapshot may be unacknowledged. Pure.
 *
 * A snapshot has a connection of its own, but waits in the same buffer of the sender's modem as
 * heartbeats do. So it keeps the rule of appends (raft/core/extensions/flight.h), and the ACK of
 * a chunk serves as the answer to a mark. All senders of a node measure the delay of that
 * buffer, and so share the uplink. The one with the smaller slack gives way.
 *
 * Chunks shrink with the limit. A receiver takes no more of them than SNAP_WINDOW_CHUNKS,
 * however small they are (snap_intake.h). */
#ifndef RAFT_SNAPSHOT_SNAP_WINDOW_H
#define RAFT_SNAPSHOT_SNAP_WINDOW_H

#include "raft/core/extensions/flight.h"
#include "raft/snapshot/snap_wire.h"

enum { SNAP_WINDOW_CHUNKS = SNAP_WINDOW_BYTES / SNAP_CHUNK_BYTES };

struct snap_window {
	uint64_t sent, taken; /* bytes of chunks; taken: acknowledged */
	uint64_t count;	      /* of chunks with data that were sent */
	uint64_t ends
		[SNAP_WINDOW_CHUNKS]; /* `sent` after each of the last ones */
	uint64_t measured;	      /* `sent` at the mark */
	uint64_t answered; /* `taken` at the answer to the last mark */
	raft_ms answered_at;
	struct flight flight;
	uint32_t slack_ms;
};

void snap_window_init(struct snap_window *w, uint32_t slack_ms,
		      uint64_t trip_ms, raft_ms now);
/* Return the largest size of the next chunk. 0: an ACK must come first. */
size_t snap_window_chunk_bytes(const struct snap_window *w, raft_ms now);
void snap_window_sent(struct snap_window *w, size_t bytes, raft_ms now);
/* False: that is less than before, or more than was sent. */
[[nodiscard]] bool snap_window_ack(struct snap_window *w, uint64_t taken,
				   raft_ms now);

#endif
