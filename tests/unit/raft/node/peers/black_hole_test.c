/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a path that drops large packets is recognized, and an outage or a lossy
 * line is not taken for one. */
#include <stddef.h>
#include <stdint.h>

#include "raft/node/peers/black_hole.h"
#include "tests/lib/unit.h"

static struct black_hole path;
static struct black_hole_sample now;
static bool is_heard;

static void sweep(unsigned count)
{
	while (count-- > 0) {
		black_hole_sweep(&path);
		black_hole_look(&path, now, is_heard);
	}
}

/* Each connection lasts for 3.5 s, and gets a little further or less far than the last. */
static void use_connections(unsigned count)
{
	while (count-- > 0) {
		now.acked_bytes ^= 64;
		sweep(7);
	}
}

static int setup(void **)
{
	path = (struct black_hole){};
	now = (struct black_hole_sample){.acked_bytes = 900,
					 .flight_bytes = 5000};
	is_heard = true;
	return 0;
}

TEST_WITH(stuck_connections_are_found_and_forgotten, setup, nullptr)
{
	use_connections(5);
	assert_false(black_hole_is_found(&path));
	use_connections(1);
	assert_true(black_hole_is_found(&path));
	now.flight_bytes = 0;
	sweep(19);
	assert_true(black_hole_is_found(&path));
	sweep(2);
	assert_false(black_hole_is_found(&path));
}

TEST_WITH(small_packets_must_pass, setup, nullptr)
{
	is_heard = false;
	use_connections(20);
	assert_false(black_hole_is_found(&path));
	now.has_gap = true;
	use_connections(6);
	assert_true(black_hole_is_found(&path));
}

TEST_WITH(lost_pings_prove_nothing, setup, nullptr)
{
	now.flight_bytes = 200;
	use_connections(20);
	assert_false(black_hole_is_found(&path));
}

TEST_WITH(a_line_that_often_pauses_is_no_black_hole, setup, nullptr)
{
	for (unsigned i = 0; i < 40; i++) {
		now.acked_bytes += 8000;
		sweep(5);
		assert_false(black_hole_is_found(&path));
	}
}
