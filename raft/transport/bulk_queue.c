/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/transport/bulk_queue.h"

#include <string.h>

#include "base/mem.h"

enum {
	PART_BYTES_MIN = 1024, /* a smaller part is not worth a frame */
	/* The echo of so few bytes measures the round trip, not the speed. */
	SHORT_BYTES = 1024,
	PARTS = 4, /* parts in flight at a time */
	/* The round trip is measured again after this time. */
	TRIP_MS = 10000,
};

struct bulk_queue_frame {
	struct bulk_queue_frame *next;
	size_t size, sent;
	uint8_t kind;
	uint8_t data[];
};

void bulk_queue_init(struct bulk_queue *q, uint32_t slack_ms, raft_ms now)
{
	*q = (struct bulk_queue){.slack_ms = slack_ms};
	q->last = &q->first;
	flight_init(&q->flight, now);
}

static void drop_first(struct bulk_queue *q)
{
	struct bulk_queue_frame *f = q->first;

	q->first = f->next;
	if (q->first == nullptr) {
		q->last = &q->first;
	}
	mem_free(f);
}

void bulk_queue_deinit(struct bulk_queue *q)
{
	while (q->first != nullptr) {
		drop_first(q);
	}
	q->waiting = 0;
}

/* The number of bytes that may be sent now. */
static uint64_t sendable_bytes(const struct bulk_queue *q, raft_ms now)
{
	uint64_t limit = flight_limit(&q->flight, now);
	uint64_t in_flight = q->sent - q->arrived;

	return in_flight < limit ? limit - in_flight : 0;
}

bool bulk_queue_passes(struct bulk_queue *q, size_t size, raft_ms now)
{
	if (q->first != nullptr || sendable_bytes(q, now) < size) {
		return false;
	}
	q->sent += size;
	return true;
}

void bulk_queue_wait(struct bulk_queue *q, uint8_t kind, struct bytes body)
{
	struct bulk_queue_frame *f = mem_alloc(sizeof *f + body.size);

	*f = (struct bulk_queue_frame){.kind = kind, .size = body.size};
	memcpy(f->data, body.data, body.size);
	*q->last = f;
	q->last = &f->next;
	q->waiting += body.size;
}

/* --- Marks ---------------------------------------------------------------- */

static void send_mark(struct bulk_queue *q, struct bulk_queue_stream to)
{
	size_t start = frame_begin(to.out);
	uint8_t body[8];

	put_le64(body, q->sent);
	buffer_append(to.out, body, sizeof body);
	frame_seal(to.out, start, BULK_QUEUE_MARK, (*to.number)++);
	q->marked = q->sent;
}

/* Start to time the mark that was just sent, behind all data in flight. */
static void measure(struct bulk_queue *q, raft_ms now)
{
	uint64_t in_flight = q->sent - q->arrived;

	if (q->flight.marked_bytes == 0) {
		flight_mark(&q->flight, in_flight > 0 ? in_flight : 1, now);
		q->measured = q->sent;
	}
}

/* Is it time to measure the round trip alone? That needs a mark while no data
 * is in flight. */
static bool is_round_trip_due(const struct bulk_queue *q, raft_ms now)
{
	return q->sent == q->arrived && q->flight.marked_bytes == 0 &&
	       (q->tripped == 0 ||
		(q->first != nullptr && now - q->tripped >= TRIP_MS));
}

static bool is_mark_due(const struct bulk_queue *q, raft_ms now)
{
	uint64_t unmarked = q->sent - q->marked;

	/* While data waits, a mark must be on its way (BQ2). */
	return (unmarked > 0 && q->first != nullptr) ||
	       unmarked >= flight_limit(&q->flight, now) / 2;
}

bool bulk_queue_echo(struct bulk_queue *q, struct bytes body, raft_ms now)
{
	uint64_t arrived;

	if (body.size != 8) {
		return false;
	}
	arrived = get_le64(body.data);
	if (arrived < q->arrived || arrived > q->marked) {
		return false;
	}
	q->arrived = arrived;
	q->heard = now;
	if (q->flight.marked_bytes == 0) {
		return true;
	}
	if (arrived < q->measured) {
		flight_passed(&q->flight,
			      q->flight.marked_bytes - (q->measured - arrived),
			      q->slack_ms, now);
	} else if (q->flight.marked_bytes <= SHORT_BYTES) {
		flight_trip(&q->flight, now - q->flight.marked);
		flight_forget(&q->flight);
		q->tripped = now;
	} else {
		flight_arrived(&q->flight, q->slack_ms, now);
	}
	return true;
}

/* --- Parts ---------------------------------------------------------------- */

/* The size of a part. Several parts fit into the limit, each with a mark of its
 * own, so that the link is not idle until an echo arrives. */
static size_t part_bytes(const struct bulk_queue *q, raft_ms now)
{
	uint64_t bytes = flight_limit(&q->flight, now) / PARTS;

	return bytes > PART_BYTES_MIN ? (size_t)bytes : PART_BYTES_MIN;
}

/* Send the next `size` bytes of the first frame. If they are all of it, the
 * frame is sent as a whole. */
static void send_part(struct bulk_queue *q, struct bulk_queue_stream to,
		      size_t size)
{
	struct bulk_queue_frame *f = q->first;
	size_t start = frame_begin(to.out);
	bool is_last = f->sent + size == f->size;
	bool is_whole = size == f->size;
	uint8_t kind = is_last ? BULK_QUEUE_LAST : BULK_QUEUE_PART;

	if (!is_whole) {
		buffer_append(to.out, &f->kind, 1);
	}
	buffer_append(to.out, f->data + f->sent, size);
	frame_seal(to.out, start, is_whole ? f->kind : kind, (*to.number)++);
	f->sent += size;
	q->sent += size;
	q->waiting -= size;
	if (is_last) {
		drop_first(q);
	}
}

void bulk_queue_fill(struct bulk_queue *q, struct bulk_queue_stream to,
		     raft_ms now)
{
	size_t most = part_bytes(q, now);
	uint64_t sent = q->sent;
	uint64_t marked = q->marked;

	if (q->marked == q->arrived) {
		q->heard = now;
	}
	if (is_round_trip_due(q, now)) {
		send_mark(q, to);
		measure(q, now);
	}
	while (q->first != nullptr && sendable_bytes(q, now) > 0) {
		size_t rest = q->first->size - q->first->sent;

		if (q->first->sent == 0) {
			q->begun = now;
		}
		send_part(q, to, rest < most ? rest : most);
		if (q->sent - q->marked >= most) {
			send_mark(q, to);
		}
	}
	if (is_mark_due(q, now)) {
		send_mark(q, to);
	}
	if (q->sent > sent) {
		q->parts_marked = q->marked;
	}
	if (q->marked > marked && q->marked == q->sent) {
		measure(q, now);
	}
}

bool bulk_queue_is_silent(const struct bulk_queue *q, raft_ms now)
{
	return q->marked > q->arrived && now - q->heard >= BULK_QUEUE_SILENT_MS;
}

bool bulk_queue_join(struct buffer *whole, struct bytes body, size_t bytes_max)
{
	if (body.size < 2) {
		return false;
	}
	if (whole->size == 0) {
		buffer_append(whole, body.data, 1);
	}
	if (whole->data[0] != body.data[0] ||
	    whole->size - 1 + body.size - 1 > bytes_max) {
		return false;
	}
	buffer_append(whole, body.data + 1, body.size - 1);
	return true;
}
