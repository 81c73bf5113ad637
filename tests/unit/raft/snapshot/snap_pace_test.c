/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a sender never exceeds the rate over any interval. A sender that
 * always has data reaches the rate, however late its timer is. */
#include <stddef.h>

#include "raft/snapshot/snap_pace.h"
#include "tests/lib/unit.h"

enum { RATE = 1000000, PIECE = 25000 };

TEST(a_piece_goes_at_once_and_the_next_in_its_time)
{
	struct snap_pace p = {.rate = RATE};

	assert_true(snap_pace_take(&p, 5000, PIECE));
	while (snap_pace_take(&p, 5000, PIECE)) { /* use up the saved budget */
	}
	assert_int_equal(p.budget, 0);
	assert_int_equal(snap_pace_wait(&p, PIECE), 26);
	assert_false(snap_pace_take(&p, 5024, PIECE));
	assert_int_equal(snap_pace_wait(&p, PIECE), 2);
	assert_true(snap_pace_take(&p, 5025, PIECE));
}

TEST(what_was_not_used_is_not_saved_up)
{
	struct snap_pace p = {.rate = RATE};
	uint64_t sent = 0;

	while (snap_pace_take(&p, 3600000, PIECE)) {
		sent += PIECE;
	}
	assert_int_equal(sent, RATE / 20 + PIECE);
}

/* Return the bytes sent in ten seconds if the sender asks every `every` ms. */
static uint64_t sent_in_ten_seconds(raft_ms every)
{
	struct snap_pace p = {.rate = RATE, .at = 1000};
	uint64_t sent = 0;

	for (raft_ms now = 1000; now < 11000; now += every) {
		while (snap_pace_take(&p, now, PIECE)) {
			sent += PIECE;
		}
	}
	return sent;
}

TEST(the_rate_is_kept)
{
	for (raft_ms every = 1; every <= 50; every++) {
		uint64_t sent = sent_in_ten_seconds(every);

		assert_in_range(sent, 10 * RATE - 4 * PIECE, 10 * RATE);
	}
}

TEST(a_low_rate_waits_long_and_ends)
{
	struct snap_pace p = {.rate = 1, .at = 1000};
	raft_ms now = 1000;
	unsigned waits = 0;

	while (!snap_pace_take(&p, now, 3)) {
		now += snap_pace_wait(&p, 3);
		waits++;
		assert_in_range(waits, 1, 10);
	}
	assert_in_range(now, 4000, 4100);
}
