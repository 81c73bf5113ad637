/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the leader probes a peer's log backwards, and then replicates
 * through a bounded window. */
#include <stddef.h>
#include <stdint.h>

#include "raft/core/progress.h"
#include "tests/lib/unit.h"

static struct raft_progress p;
static const struct raft_config config = {
	.inflight_messages = 2,
	.inflight_bytes = 100,
};

/* Set up a peer that has the whole log, which ends at `last`. */
static void given_replicating(raft_index last)
{
	progress_init(&p, 2, last, 0);
	progress_accept(&p, last, last);
}

TEST(one_probe_at_a_time)
{
	progress_init(&p, 2, 5, 0);
	assert_true(progress_ready(&p, &config, 10));
	progress_sent(&p, 6, 10);

	assert_false(progress_ready(&p, &config, 10));
	assert_int_equal(p.next, 6);
}

TEST(probes_strictly_fall_and_never_below_match)
{
	raft_index refused;

	progress_init(&p, 2, 9, 0);
	p.match = 6;

	for (refused = 9; refused > 6; refused--) {
		assert_true(progress_reject(&p, refused, 9)); /* a bad hint */
		assert_int_equal(p.next, refused);
		progress_check(&p, 9);
	}
	assert_false(progress_reject(&p, 5, 0));
	assert_int_equal(p.next, 7);
}

/* The peer's disk was restored from an image during this leader's term. */
TEST(a_follower_that_lost_acknowledged_entries_is_probed)
{
	given_replicating(200);
	progress_reset(&p, 200);
	assert_int_equal(p.next, 201);
	assert_true(progress_reject(&p, 200, 100));
	assert_int_equal(p.match, 0);
	assert_int_equal(p.next, 101);
	progress_check(&p, 200);
	progress_accept(&p, 100, 100);
	assert_int_equal(p.match, 100);
}

TEST(a_late_refusal_means_nothing)
{
	progress_init(&p, 2, 9, 0);
	assert_true(progress_reject(&p, 9, 5));
	assert_false(progress_reject(&p, 9, 3)); /* a duplicate */
	progress_accept(&p, 5, 5);
	assert_false(progress_reject(&p, 5, 0));

	assert_int_equal(p.next, 6);
	assert_int_equal(p.state, PROGRESS_REPLICATE);
}

/* After a lost link, probing restarts at a higher index. */
TEST(a_refusal_of_no_outstanding_probe_means_nothing)
{
	progress_init(&p, 2, 9, 0);
	assert_true(progress_reject(&p, 9, 5));
	progress_reset(&p, 9);

	assert_false(progress_reject(&p, 5, 2));
	assert_int_equal(p.next, 10);
}

TEST(the_window_is_bounded_by_messages)
{
	given_replicating(5);
	progress_sent(&p, 6, 1);
	assert_true(progress_ready(&p, &config, 1));
	progress_sent(&p, 7, 1);
	assert_false(progress_ready(&p, &config, 1));

	progress_accept(&p, 6, 7);
	assert_true(progress_ready(&p, &config, 1));
	progress_check(&p, 9);
}

TEST(the_window_is_bounded_by_bytes_unless_empty)
{
	given_replicating(5);
	assert_true(progress_ready(&p, &config, 500));
	progress_sent(&p, 6, 90);
	assert_true(progress_ready(&p, &config, 10));
	assert_false(progress_ready(&p, &config, 11));
}

TEST(a_gap_empties_the_window_and_probes)
{
	given_replicating(5);
	progress_sent(&p, 6, 1);
	progress_sent(&p, 7, 1);
	assert_true(progress_reject(&p, 6, 5));

	assert_int_equal(p.state, PROGRESS_PROBE);
	assert_int_equal(p.next, 6);
	assert_int_equal(p.window.count, 0);
	assert_int_equal(p.window.bytes, 0);
	progress_check(&p, 7);
}

TEST(a_lost_link_starts_again_after_the_match)
{
	given_replicating(5);
	progress_sent(&p, 6, 1);
	progress_reset(&p, 6);

	assert_int_equal(p.state, PROGRESS_PROBE);
	assert_int_equal(p.match, 5);
	assert_int_equal(p.next, 6);
	assert_true(progress_ready(&p, &config, 1));
}

TEST(held_but_not_saved_is_no_match)
{
	progress_init(&p, 2, 5, 0);
	progress_accept(&p, 2, 5);

	assert_int_equal(p.match, 2);
	assert_int_equal(p.next, 6);
	assert_int_equal(p.state, PROGRESS_REPLICATE);
}

TEST(a_paused_peer_resumes_when_it_has_caught_up)
{
	progress_init(&p, 2, 5, 0);
	assert_true(progress_reject(&p, 5, 1));
	progress_snapshot(&p);
	assert_false(progress_ready(&p, &config, 1));
	assert_false(progress_reject(&p, 4, 1));
	progress_accept(&p, 4, 4);

	assert_int_equal(p.state, PROGRESS_REPLICATE);
	assert_int_equal(p.next, 5);
}
