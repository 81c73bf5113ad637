/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a marked voter stands after all others, and is the last choice for a
 * transfer. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "tests/lib/unit.h"
#include "tests/unit/raft/core/single_core.h"

enum { FIRST = 1 << 0, SECOND = 1 << 1, THIRD = 1 << 2 };

static struct single_core s;

/* Node 1 follows node 2. Check its timeouts after many heartbeats. */
static void assert_timeouts(uint32_t marked, raft_ms least, raft_ms limit)
{
	const struct raft_change change = {
		.index = 2,
		.members = {VOTERS(1, 2, 3), .marked = marked},
	};

	single_core_init(&s, 3, 1, 1, LOG(1));
	single_core_append_changes(&s, LOG(1), &change, 1);
	single_core_save_newest(&s);
	for (int i = 0; i < 100; i++) {
		single_core_append(&s, 1, POS(1, 2), 2, EMPTY);
		assert_in_range(raft_deadline(s.core) - s.now, least,
				limit - 1);
	}
	single_core_clock(&s, limit);
	assert_non_null(single_core_sent(&s, RAFT_PREVOTE, 3, 0));
	single_core_deinit(&s);
}

TEST(a_marked_voter_stands_late_but_stands)
{
	assert_timeouts(FIRST, 1200, 1500);
	assert_timeouts(FIRST | THIRD, 1200, 1500);
	assert_timeouts(THIRD, 600, 1200);
}

TEST(nobody_waits_if_all_are_marked)
{
	assert_timeouts(FIRST | SECOND | THIRD, 600, 1200);
}

/* Node 2 is marked and has all three entries. */
static void GIVEN_LEADER_WITH_MARKED_SECOND(void)
{
	single_core_init_leader(&s);
	assert_int_equal(single_core_change(&s, MEMBERS(VOTERS(1, 2, 3),
							.marked = SECOND)),
			 0);
	single_core_save_newest(&s);
	single_core_acknowledge(&s, 2, 3);
}

static void assert_default_target(raft_id target)
{
	assert_int_equal(single_core_transfer(&s, 0), 0);
	assert_int_equal(single_core_status(&s).transfer_target, target);
	single_core_deinit(&s);
}

TEST(an_unmarked_voter_is_preferred_to_a_higher_match)
{
	GIVEN_LEADER_WITH_MARKED_SECOND();
	single_core_acknowledge(&s, 3, 2);

	assert_default_target(3);
}

TEST(a_marked_voter_is_preferred_to_a_silent_one)
{
	GIVEN_LEADER_WITH_MARKED_SECOND();
	single_core_acknowledge(&s, 3, 3);
	single_core_clock(&s, 599);
	single_core_acknowledge(&s, 2, 3);
	single_core_clock(&s, 100);

	assert_default_target(2);
}

TEST(a_marked_voter_is_preferred_to_one_with_an_unknown_log)
{
	GIVEN_LEADER_WITH_MARKED_SECOND();

	assert_default_target(2);
}
