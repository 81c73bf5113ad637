/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: no more data is in flight than the link carries in the slack
 * time. */
#include <stddef.h>

#include "raft/core/extensions/flight.h"
#include "tests/lib/unit.h"

enum { SLACK_MS = 150, MBIT = 125 /* bytes a millisecond */ };

static struct flight f;
static raft_ms now;

static void begin(void)
{
	now = 5000;
	flight_init(&f, now);
}

/* Send `bytes` over a link with this rate and a latency of way_ms. */
static void pass(uint64_t bytes, uint64_t rate, uint64_t way_ms)
{
	flight_mark(&f, bytes, now);
	now += bytes / rate + way_ms;
	flight_arrived(&f, SLACK_MS, now);
}

static void pass_all(unsigned times, uint64_t rate, uint64_t way_ms)
{
	while (times-- > 0) {
		pass(flight_limit(&f, now), rate, way_ms);
	}
}

TEST(the_limit_settles_at_what_the_link_carries_in_the_slack)
{
	static const uint64_t rates[] = {MBIT, (uint64_t)10 * MBIT,
					 (uint64_t)100 * MBIT};
	size_t i;

	for (i = 0; i < COUNT_OF(rates); i++) {
		begin();
		pass_all(30, rates[i], 0);
		assert_in_range(flight_limit(&f, now), rates[i] * SLACK_MS / 2,
				rates[i] * (SLACK_MS + 1));
	}
}

TEST(it_at_most_doubles_with_each_answer)
{
	begin();
	assert_int_equal(flight_limit(&f, now), FLIGHT_FIRST_BYTES);
	pass_all(1, 1000000, 0);
	assert_int_equal(flight_limit(&f, now), 2 * FLIGHT_FIRST_BYTES);
	pass_all(10, 1000000, 0);
	assert_int_equal(flight_limit(&f, now), 2048 * FLIGHT_FIRST_BYTES);
}

TEST(high_latency_is_not_low_bandwidth)
{
	begin();
	flight_trip(&f, 250);
	pass_all(30, (uint64_t)100 * MBIT, 250);
	assert_true(flight_limit(&f, now) >= 100 * MBIT * SLACK_MS / 2);
}

TEST(a_link_that_becomes_slow_is_noticed)
{
	begin();
	pass_all(12, (uint64_t)1000 * MBIT, 0);
	assert_true(flight_limit(&f, now) > (8 << 20));
	pass_all(1, MBIT, 0);
	assert_true(flight_limit(&f, now) <= (size_t)FLIGHT_FIRST_BYTES * 2048);
	pass_all(12, MBIT, 0);
	assert_true(flight_limit(&f, now) <= (size_t)MBIT * SLACK_MS);
}

TEST(one_pause_costs_no_more_than_half)
{
	uint64_t before;

	begin();
	pass_all(8, (uint64_t)1000 * MBIT, 0);
	before = flight_limit(&f, now);
	pass(100, (uint64_t)1000 * MBIT, 900);
	assert_int_equal(flight_limit(&f, now), before / 2);
}

TEST(what_is_not_used_is_forgotten)
{
	uint64_t before;

	begin();
	pass_all(8, (uint64_t)1000 * MBIT, 0);
	before = flight_limit(&f, now);
	now += FLIGHT_KEPT_MS;
	pass(100, (uint64_t)1000 * MBIT, 0); /* says nothing about the rate */
	assert_int_equal(flight_limit(&f, now), before / 2);
	now += 100 * (raft_ms)FLIGHT_KEPT_MS;
	assert_int_equal(flight_limit(&f, now), FLIGHT_FIRST_BYTES);
}

TEST(a_forgotten_mark_tells_nothing)
{
	begin();
	flight_mark(&f, 1 << 20, now);
	flight_forget(&f);
	flight_arrived(&f, SLACK_MS, now + 1);
	assert_int_equal(flight_limit(&f, now), FLIGHT_FIRST_BYTES);
}
