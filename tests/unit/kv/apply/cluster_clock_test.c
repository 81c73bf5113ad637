/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: from level 7 on, the state has a clock that no step of a wall clock moves,
 * and kept sessions age by it (kv/apply/cluster_clock.h). */
#include <stddef.h>
#include <stdint.h>

#include "tests/lib/unit.h"
#include "tests/unit/kv/apply/apply_fixture.h"

enum { DAY_S = 86400, OTHER_NODE = 78 };

static struct replica r;

static int set_up(void **)
{
	GIVEN_REPLICA(&r);
	apply(&r, members_at(KV_LEVEL_KEPT_SESSIONS));
	return 0;
}

static int tear_down(void **)
{
	drop(&r);
	return 0;
}

static void noop_at(uint64_t time_s)
{
	apply_at(&r, entry_new(ENTRY_NOOP, "", 0), time_s * SECOND_NS);
}

/* Another node opens a session, which forgets the kept ones that are old. */
static void command_at(uint64_t time_s)
{
	struct session_owner owner = {OTHER_NODE, 1, r.applier.applied.index};

	apply_at(&r, command_open(&owner, 0), time_s * SECOND_NS);
}

static void start_at(uint64_t time_s)
{
	apply_at(&r, members_at(CLUSTER_CLOCK_LEVEL), time_s * SECOND_NS);
	command_at(time_s);
}

/* It is read from the store, as after a restart. */
static uint64_t clock_s(void)
{
	assert_int_equal(applier_reload(&r.applier), 0);
	return (r.applier.applied.clock.now_ns - AGE_CLOCK_START_NS) /
	       SECOND_NS;
}

static bool is_kept(uint64_t session)
{
	return kv_session_find_kept(&r.store->reader, session, 0) == 0;
}

#define FIXTURE_TEST(name) TEST_WITH(name, set_up, tear_down)

FIXTURE_TEST(it_starts_with_the_level)
{
	command_at(500);
	assert_int_equal(r.applier.applied.clock.now_ns, 0);
	start_at(1000);
	assert_int_equal(clock_s(), 0);
	command_at(1007);
	assert_int_equal(clock_s(), 7);
}

FIXTURE_TEST(a_noop_bridges_steps_in_both_directions)
{
	start_at(1000);
	noop_at(1010);
	apply_at(&r, members_at(CLUSTER_CLOCK_LEVEL), 1030ULL * SECOND_NS);
	assert_int_equal(clock_s(), 30);
	command_at(900000);
	assert_int_equal(clock_s(), 30);
	noop_at(900005);
	command_at(20);
	command_at(21);
	assert_int_equal(clock_s(), 36);
}

FIXTURE_TEST(it_never_goes_back)
{
	start_at(1000);
	command_at(1010);
	noop_at(0);
	assert_int_equal(clock_s(), 10);
	noop_at(60);
	assert_int_equal(clock_s(), 70);
}

FIXTURE_TEST(a_session_is_kept_for_a_day_of_this_clock)
{
	uint64_t id = GIVEN_SESSION(&r);

	start_at(1000);
	apply_at(&r, command_end(id), 1000ULL * SECOND_NS);
	noop_at(1000);
	command_at(9ULL * DAY_S);
	command_at(10ULL * DAY_S);
	assert_true(is_kept(id));
	command_at(10ULL * DAY_S + 1);
	assert_false(is_kept(id));
}

FIXTURE_TEST(a_session_from_before_ages_from_the_start)
{
	uint64_t id = GIVEN_SESSION(&r);

	apply_at(&r, command_end(id), 3650ULL * DAY_S * SECOND_NS);
	start_at(1000);
	command_at(1000 + DAY_S);
	assert_true(is_kept(id));
	command_at(1001 + DAY_S);
	assert_false(is_kept(id));
}
