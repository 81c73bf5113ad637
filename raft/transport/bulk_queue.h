/* SPDX-License-Identifier: Apache-2.0 */
/* bulk_queue.h - queues large frames, so that they do not delay heartbeats.
 *
 * A connection is one stream: behind an entry of 1 MiB, a heartbeat waits 8 s
 * at 1 Mbit/s. So the sender gives the stream no more data than the link
 * carries in a short time (raft/core/extensions/flight.h). Further data waits in the bulk
 * queue, and a long frame is sent in parts. Other frames are sent between the
 * parts.
 *
 *   sender    PART, PART, ..., LAST  the kind of the whole frame, and its next
 *                                    bytes
 *   sender    MARK                   how many bytes of data were sent before it
 *   receiver  ECHO                   the same number, on the same connection:
 *                                    these bytes have arrived
 *
 * connection.c handles these frames itself; its owner sees only whole frames.
 * The four kinds above are used only if the peer's HELLO shows that it supports
 * them (conn_enable_bulk_queue).
 *
 *   BQ1  Data frames keep their order among themselves.
 *   BQ2  While data waits, a mark is always on its way. Its echo lets more data
 *        be sent.
 *        If no echo comes for BULK_QUEUE_SILENT_MS, none will: the other side
 *        may wait for the rest of a frame whose length was damaged on the way.
 *        The connection is useless then.
 *   BQ3  A reassembled frame is never larger than frame_bytes_max, and its
 *        memory grows only as parts arrive.
 *
 * Nothing here reads a clock or writes to a socket. */
#ifndef RAFT_TRANSPORT_BULK_QUEUE_H
#define RAFT_TRANSPORT_BULK_QUEUE_H

#include "base/frame.h"
#include "raft/core/extensions/flight.h"

/* These numbers are above those of enum wire_kind. They overlap with enum
 * snap_kind, which is safe because a connection for snapshots has no bulk
 * queue. */
enum bulk_queue_kind {
	BULK_QUEUE_PART = 64,
	BULK_QUEUE_LAST,
	BULK_QUEUE_MARK,
	BULK_QUEUE_ECHO
};

enum { BULK_QUEUE_SILENT_MS = 10000 };

struct bulk_queue_frame;

/* The sender's side. */
struct bulk_queue {
	struct bulk_queue_frame *first, **last; /* waiting frames */
	size_t waiting;			/* bytes of these still to be sent */
	uint64_t sent, marked, arrived; /* total bytes of data */
	uint64_t parts_marked; /* `marked` when waiting data was last sent */
	raft_ms heard; /* last echo, or last time that none was awaited */
	raft_ms begun; /* when the first part of the latest frame was sent */
	uint64_t measured; /* `sent` at the mark that is being timed */
	raft_ms tripped;   /* last measurement of the round trip alone */
	struct flight flight;
	uint32_t slack_ms;
};

/* The stream that takes the frames: its buffer, and the number of the next
 * frame. */
struct bulk_queue_stream {
	struct buffer *out;
	uint64_t *number;
};

void bulk_queue_init(struct bulk_queue *q, uint32_t slack_ms, raft_ms now);
void bulk_queue_deinit(struct bulk_queue *q);

/* May a data frame of that size be sent at once, as a whole? If so, it counts
 * as sent. */
[[nodiscard]] bool bulk_queue_passes(struct bulk_queue *q, size_t size,
				     raft_ms now);
/* Otherwise queue the frame. body is copied. */
void bulk_queue_wait(struct bulk_queue *q, uint8_t kind, struct bytes body);
/* Append to the stream as much waiting data as the link can carry now, and a
 * mark if one is due. */
void bulk_queue_fill(struct bulk_queue *q, struct bulk_queue_stream to,
		     raft_ms now);
/* Has an echo been awaited for too long (BQ2)? */
bool bulk_queue_is_silent(const struct bulk_queue *q, raft_ms now);
/* An ECHO has arrived. False: it answers no mark of this side. */
[[nodiscard]] bool bulk_queue_echo(struct bulk_queue *q, struct bytes body,
				   raft_ms now);

/* The receiver's side: append a PART or LAST to `whole`, which holds the
 * frame's kind and the bytes received so far. False: the part does not belong
 * to the same frame, or the frame would exceed bytes_max. */
[[nodiscard]] bool bulk_queue_join(struct buffer *whole, struct bytes body,
				   size_t bytes_max);

#endif
