/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a snapshot fills its line, but delays other messages only briefly, and never has more
 * chunks in flight than a receiver of any release takes. */
#include <stddef.h>
#include <stdint.h>

#include <sys/param.h>

#include "raft/snapshot/snap_window.h"
#include "tests/lib/unit.h"

enum { SLACK_MS = 100, RUN_MS = 30000 };

/* The modem has a buffer without a limit. */
static void send_over(uint64_t bytes_per_ms, uint64_t trip_ms)
{
	struct {
		uint64_t end, acked_ms;
	} chunks[16] = {};
	uint64_t first = 0, next = 0, busy_us = 0;
	struct snap_window w;
	size_t bytes;

	snap_window_init(&w, SLACK_MS, trip_ms, 0);
	for (raft_ms now = 0; now < RUN_MS; now++) {
		while (first < next && chunks[first % 16].acked_ms <= now) {
			assert_true(snap_window_ack(
				&w, chunks[first++ % 16].end, now));
		}
		while ((bytes = snap_window_chunk_bytes(&w, now)) > 0) {
			assert_in_range(next - first, 0, 15);
			snap_window_sent(&w, bytes, now);
			busy_us = MAX(busy_us, 1000 * now) +
				  1000 * bytes / bytes_per_ms;
			assert_in_range(busy_us / 1000 - now, 0,
					LIMIT_ELECTION_MS / 2);
			chunks[next % 16].end = w.sent;
			chunks[next++ % 16].acked_ms = busy_us / 1000 + trip_ms;
		}
	}
	assert_in_range(100 * w.taken / (RUN_MS * bytes_per_ms), 90, 100);
}

TEST(lines_are_filled_but_their_buffers_are_not)
{
	send_over(125, 2);
	send_over(125, 150);
	send_over(1250, 30);
	send_over(1250, 150);
	send_over(1250, 200);
	send_over(125000, 1);
}

TEST(chunks_grow_if_each_is_acknowledged_at_once)
{
	struct snap_window w;

	snap_window_init(&w, SLACK_MS, 0, 0);
	for (raft_ms now = 0; now < 40; now++) {
		snap_window_sent(&w, snap_window_chunk_bytes(&w, now), now);
		assert_true(snap_window_ack(&w, w.sent, now));
	}
	assert_int_equal(snap_window_chunk_bytes(&w, 40), SNAP_CHUNK_BYTES);
	assert_false(snap_window_ack(&w, w.sent + 1, 40));
	assert_false(snap_window_ack(&w, w.sent - 1, 40));
}
