/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: every node is told about a wrong wall clock. The majority decides
 * whose clock is wrong. Network delay is not mistaken for skew. */
#include <string.h>

#include "kv/status/clock_skew.h"
#include "tests/lib/unit.h"

enum { DAY_MS = 86400000, LEADER = 1, NOW = 1000000 };

static struct keepalives keepalives;
static struct clocks clocks;
static struct clocks_off off;

static int setup(void **)
{
	keepalives = (struct keepalives){};
	clocks = (struct clocks){.verdict_ms = 0};
	return 0;
}

static int teardown(void **)
{
	keepalives_reset(&keepalives);
	return 0;
}

/* A node reports how far its clock is ahead of this leader's. */
static void GIVEN_CLOCK(uint64_t node, int64_t ahead_ms)
{
	struct alive a = {
		.session = 100 + node, .compared = true, .ahead_ms = ahead_ms};

	assert_true(keepalives_hear(&keepalives, &a, node, NOW));
}

static void WHEN_JUDGED_AFTER(uint64_t ms)
{
	clocks_check(&clocks, &keepalives, LEADER, NOW - 1, NOW + ms, &off);
}

static void WHEN_JUDGED(void)
{
	WHEN_JUDGED_AFTER(0);
}

#define CLOCKS_TEST(name) TEST_WITH(name, setup, teardown)

CLOCKS_TEST(network_delay_is_not_clock_skew)
{
	assert_int_equal(clocks_compare(0, 0, 5000, 5000), 0);
	assert_int_equal(clocks_compare(0, 100, DAY_MS + 100, 50), DAY_MS - 50);
	/* The exchange took 10 s, and the leader may have read its clock at any
	 * time in between. */
	assert_int_equal(clocks_compare(0, 10000, 20000, 10000), 0);
	assert_int_equal(clocks_compare(0, 10000, 20000, 20000), 0);
	assert_int_equal(clocks_compare(0, 10000, 20000, 21000), -1000);
}

CLOCKS_TEST(clocks_that_agree_are_not_off)
{
	GIVEN_CLOCK(2, 900);
	GIVEN_CLOCK(3, -900);
	WHEN_JUDGED();
	assert_int_equal(off.count, 0);
	assert_int_equal(off.verdict, CLOCKS_DECIDED);
}

CLOCKS_TEST(a_follower_against_the_majority_is_off)
{
	GIVEN_CLOCK(2, -DAY_MS);
	GIVEN_CLOCK(3, 10);
	WHEN_JUDGED();
	assert_int_equal(off.count, 1);
	assert_int_equal(off.nodes[0], 2);
	assert_int_equal(off.ahead_ms[0], -DAY_MS);
	assert_int_equal(off.verdict, CLOCKS_DECIDED);
}

CLOCKS_TEST(a_leader_against_the_majority_is_off_itself)
{
	GIVEN_CLOCK(2, -DAY_MS);
	GIVEN_CLOCK(3, -DAY_MS);
	WHEN_JUDGED();
	assert_int_equal(off.count, 1);
	assert_int_equal(off.nodes[0], LEADER);
	assert_int_equal(off.ahead_ms[0], DAY_MS);
	assert_int_equal(off.verdict, CLOCKS_DECIDED);
}

CLOCKS_TEST(two_nodes_cannot_tell_whose_clock_is_wrong)
{
	GIVEN_CLOCK(2, DAY_MS);
	WHEN_JUDGED();
	/* A third node may still decide it. */
	assert_int_equal(off.verdict, CLOCKS_UNKNOWN);
	WHEN_JUDGED_AFTER(CLOCKS_ASK_MS);
	assert_int_equal(off.verdict, CLOCKS_UNDECIDED);
	assert_int_equal(off.count, 1);
	assert_int_equal(off.nodes[0], 2);
}

/* The node's release does not compare clocks, or it has not heard from this
 * leader yet. */
CLOCKS_TEST(a_member_that_reports_no_skew_does_not_count)
{
	struct alive silent = {.session = 9, .ahead_ms = DAY_MS};

	assert_true(keepalives_hear(&keepalives, &silent, 2, NOW));
	WHEN_JUDGED();
	assert_int_equal(off.verdict, CLOCKS_UNKNOWN);
	GIVEN_CLOCK(3, 0);
	WHEN_JUDGED();
	assert_int_equal(off.verdict, CLOCKS_DECIDED);
	assert_int_equal(off.count, 0);
}

CLOCKS_TEST(a_verdict_is_logged_when_it_is_new_and_once_in_a_while)
{
	struct clocks c = {.verdict_ms = 0};
	const struct clocks_off none = {.verdict = CLOCKS_DECIDED};
	const struct clocks_off unknown = {.verdict = CLOCKS_UNKNOWN};
	struct clocks_off one = {.verdict = CLOCKS_DECIDED,
				 .count = 1,
				 .nodes = {2},
				 .ahead_ms = {DAY_MS}};

	assert_false(clocks_take(&c, &none, NOW));
	assert_true(clocks_take(&c, &one, NOW));
	assert_false(clocks_take(&c, &unknown, NOW + 1));
	one.ahead_ms[0] += 20;
	assert_false(clocks_take(&c, &one, NOW + 1000));
	assert_true(clocks_take(&c, &one, NOW + CLOCKS_LOG_MS));
	assert_false(clocks_take(&c, &one, NOW + CLOCKS_LOG_MS + 1));
	assert_true(clocks_take(&c, &none, NOW + CLOCKS_LOG_MS + 2));
	assert_false(clocks_take(&c, &none, NOW + 3 * CLOCKS_LOG_MS));
}
