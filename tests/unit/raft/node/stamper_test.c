/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: stamps are dates of the leader's wall clock, and yet their differences are
 * monotonic time, except after a no-op (raft/node/stamper.h). */
#include <stddef.h>
#include <stdint.h>

#include "raft/node/stamper.h"
#include "tests/lib/unit.h"

constexpr uint64_t SECOND = 1000000000;

static struct stamper stamper;

static struct stamper_time at(uint64_t monotonic_s, uint64_t wall_s)
{
	return (struct stamper_time){monotonic_s * SECOND, wall_s * SECOND,
				     monotonic_s * SECOND};
}

static uint64_t stamp_s(enum entry_kind kind, struct stamper_time time)
{
	return stamper_next(&stamper, kind, &time) / SECOND;
}

static bool wants_noop(struct stamper_time time)
{
	return stamper_wants_noop(&stamper, &time);
}

/* It has received the last entry at 100 s. Return the stamp of its no-op. */
static uint64_t GIVEN_ELECTED(uint64_t last_s, struct stamper_time time)
{
	stamper_follow(&stamper, 100 * SECOND);
	stamper_lead(&stamper, last_s * SECOND, &time);
	return stamp_s(ENTRY_NOOP, time);
}

TEST(a_new_leader_credits_its_own_time_since_the_last_entry)
{
	assert_int_equal(GIVEN_ELECTED(7000, at(130, 5000)), 7030);
	assert_false(wants_noop(at(131, 5001)));
	assert_int_equal(stamp_s(ENTRY_COMMAND, at(131, 5001)), 5001);
	assert_false(wants_noop(at(900, 5770)));
	assert_int_equal(stamp_s(ENTRY_COMMAND, at(900, 5770)), 5770);
}

TEST(nothing_is_credited_without_the_last_entry)
{
	assert_int_equal(GIVEN_ELECTED(0, at(130, 5000)), 0);
	assert_int_not_equal(stamper.stamp_ns, 0);
}

TEST(idle_time_after_an_election_needs_a_second_noop)
{
	(void)GIVEN_ELECTED(7000, at(130, 5000));
	assert_int_equal(stamp_s(ENTRY_MEMBERS, at(170, 5040)), 7070);
	assert_true(wants_noop(at(190, 5060)));
	assert_int_equal(stamp_s(ENTRY_NOOP, at(190, 5060)), 7090);
	assert_int_equal(stamp_s(ENTRY_COMMAND, at(190, 5060)), 5060);
}

TEST(a_step_reaches_the_stamps_only_over_a_noop)
{
	static const uint64_t walls_s[] = {10, 5009, 5011, 900000};

	for (size_t i = 0; i < COUNT_OF(walls_s); i++) {
		struct stamper_time time = at(140, walls_s[i]);

		(void)GIVEN_ELECTED(7000, at(130, 5000));
		(void)stamp_s(ENTRY_COMMAND, at(130, 5000));
		assert_int_equal(stamp_s(ENTRY_COMMAND, time), 5010);
		assert_true(wants_noop(time));
		assert_int_equal(stamp_s(ENTRY_NOOP, time), 5010);
		assert_int_equal(stamp_s(ENTRY_COMMAND, time), walls_s[i]);
		assert_false(wants_noop(time));
	}
}

TEST(a_delay_between_reading_the_clocks_is_no_step)
{
	(void)GIVEN_ELECTED(7000, at(130, 5000));
	(void)stamp_s(ENTRY_COMMAND, at(130, 5000));
	assert_false(wants_noop((struct stamper_time){
		140 * SECOND, 5011 * SECOND, 143 * SECOND}));
}
