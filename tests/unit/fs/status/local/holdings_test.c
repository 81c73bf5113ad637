/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: users who reach a bound take nothing from root, nor from users who hold
 * little, and `health` names who holds most. */
#include <stddef.h>
#include <string.h>

#include "fs/status/local/holdings_report.h"
#include "tests/lib/unit.h"

#define KIND HOLDING_LOCK_WAITS

static int setup(void **)
{
	holding_set_limits(KIND, (struct holding_limits){.max = 100,
							 .user_max = 50,
							 .user_reserve = 5});
	return 0;
}

static int teardown(void **)
{
	for (struct holding_use use = holding_use(KIND); use.total > 0;
	     use = holding_use(KIND)) {
		holding_release(KIND, use.top_uid, use.top_amount);
	}
	return 0;
}

static void assert_health(const char *beginning)
{
	static struct health h;

	memset(&h, 0, sizeof h);
	holdings_report_health(&h);
	assert_int_equal(h.count, beginning != nullptr);
	if (beginning != nullptr) {
		assert_memory_equal(h.problems[0].what, beginning,
				    strlen(beginning));
	}
	health_deinit(&h);
}

#define FIXTURE_TEST(name) TEST_WITH(name, setup, teardown)

FIXTURE_TEST(one_user_leaves_the_rest_to_others)
{
	assert_true(holding_take(KIND, 70001, 44));
	assert_health(nullptr);
	assert_true(holding_take(KIND, 70001, 6));

	assert_false(holding_take(KIND, 70001, 1));
	assert_true(holding_take(KIND, 70002, 30));
	assert_health("uid 70001 holds 50 of the 50 waiting lock requests");
	holding_release(KIND, 70001, 10);
	assert_health(nullptr);
}

FIXTURE_TEST(many_users_are_bounded_and_leave_root_its_share)
{
	uint32_t uid = 70003;

	assert_true(holding_take(KIND, 70001, 50));
	assert_true(holding_take(KIND, 70002, 49));

	assert_false(holding_take(KIND, uid, 6));
	while (holding_take(KIND, uid, 5)) {
		uid++;
	}
	assert_int_equal(holding_use(KIND).total, 199);
	assert_health("this node has 199 of 100 waiting lock requests, and uid "
		      "70001 holds 50");
	assert_true(holding_take(KIND, 0, 50));
	assert_false(holding_take(KIND, 0, 1));
}
