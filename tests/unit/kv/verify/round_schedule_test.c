/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: rounds come daily and on wishes, and those that no user has requested
 * take at most 1 % of a day. */
#include <stdio.h>
#include <string.h>

#include "kv/verify/round_schedule.h"
#include "tests/lib/unit.h"

enum { START_MS = 5000 };

TEST(a_round_is_due_after_a_day_or_on_a_wish)
{
	struct round_schedule s = {.last_ms = START_MS};

	assert_true(schedule_is_due(&s, WISH_AUTOMATIC, START_MS));
	assert_false(
		schedule_is_due(&s, WISH_NONE, START_MS + SCHEDULE_DAY_MS - 1));
	assert_true(schedule_is_due(&s, WISH_NONE, START_MS + SCHEDULE_DAY_MS));
}

TEST(a_lost_entry_is_proposed_again)
{
	struct round_schedule s = {.last_ms = START_MS};

	schedule_on_proposed(&s, 10000);
	assert_false(schedule_is_due(&s, WISH_REQUESTED, 14999));
	assert_true(schedule_is_due(&s, WISH_REQUESTED, 15000));
}

TEST(a_different_member_gets_time_to_leave)
{
	struct round_schedule s = {.last_ms = START_MS};

	schedule_on_began(&s, true, 10000);
	schedule_on_ended(&s, KV_VERDICT_DIFFERENT, 11000);
	assert_false(schedule_is_due(&s, WISH_REQUESTED, 15999));
	assert_true(schedule_is_due(&s, WISH_REQUESTED, 16000));
}

/* Return the seconds that rounds take in each of three days at most, if a member
 * wishes for one all the time. */
static uint64_t busiest_day_s(uint64_t round_s)
{
	struct round_schedule s = {.last_ms = START_MS};
	uint64_t busy_s[3] = {};
	uint64_t most_s = 0;

	for (uint64_t ms = START_MS; ms < 3ULL * SCHEDULE_DAY_MS; ms += 1000) {
		if (schedule_is_due(&s, WISH_AUTOMATIC, ms)) {
			uint64_t *day_s = &busy_s[ms / SCHEDULE_DAY_MS];

			schedule_on_began(&s, false, ms);
			ms += 1000 * round_s;
			schedule_on_ended(&s, KV_VERDICT_EQUAL, ms);
			*day_s += round_s;
			most_s = *day_s > most_s ? *day_s : most_s;
		}
	}
	assert_true(
		schedule_is_due(&s, WISH_REQUESTED, 3ULL * SCHEDULE_DAY_MS));
	return most_s;
}

TEST(endless_wishes_take_at_most_a_hundredth_of_a_day)
{
	static const uint64_t rounds_s[] = {1, 7, 60, 200, 431, 500, 860};

	for (size_t i = 0; i < COUNT_OF(rounds_s); i++) {
		assert_in_range(busiest_day_s(rounds_s[i]), 430, 864);
	}
}

TEST(requested_rounds_delay_no_others)
{
	struct round_schedule s = {.last_ms = START_MS};

	schedule_on_began(&s, true, 10000);
	schedule_on_ended(&s, KV_VERDICT_EQUAL, 1000000);
	assert_true(schedule_is_due(&s, WISH_AUTOMATIC, 1000000));
}
