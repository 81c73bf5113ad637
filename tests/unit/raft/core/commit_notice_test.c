/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a member that waits for a commit is told of it at once. Any other
 * learns of it from a later append, or after notice_ms. */
#include <stddef.h>
#include <stdint.h>

#include "raft/core/raft_internal.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/core/single_core.h"

static struct single_core s;

static int set_up(void **)
{
	single_core_init_leader(&s);
	s.core->config.notice_ms = 3;
	s.core->config.slow_save_ms = 2;
	return 0;
}

static int tear_down(void **)
{
	single_core_deinit(&s);
	return 0;
}

/* Return the commit index that the last step has sent to node 2; 0: none. */
static raft_index told(void)
{
	const struct raft_action *action =
		single_core_sent(&s, RAFT_APPEND, 2, 0);

	return action != nullptr ? action->send.commit : 0;
}

static void commit_entry_3(void)
{
	single_core_save_newest(&s);
	single_core_acknowledge(&s, 2, 3);
	assert_int_equal(single_core_status(&s).commit, 3);
}

static void GIVEN_A_NOTICE_HELD_BACK(void)
{
	assert_int_equal(single_core_propose(&s), 0);
	commit_entry_3();
	assert_int_equal(told(), 0);
}

#define FIXTURE_TEST(name) TEST_WITH(name, set_up, tear_down)

FIXTURE_TEST(an_idle_member_is_told_after_the_delay)
{
	GIVEN_A_NOTICE_HELD_BACK();
	assert_int_equal(raft_deadline(s.core), s.now + 3);
	single_core_clock(&s, 3);
	assert_int_equal(told(), 3);
}

FIXTURE_TEST(a_late_append_replaces_the_notice)
{
	GIVEN_A_NOTICE_HELD_BACK();
	assert_int_equal(single_core_propose(&s), 0);
	assert_int_equal(told(), 2);
	single_core_clock(&s, 2);
	assert_int_equal(single_core_propose(&s), 0);
	assert_int_equal(told(), 3);
	single_core_clock(&s, 3);
	assert_int_equal(told(), 0);
}

FIXTURE_TEST(one_slow_save_changes_nothing)
{
	assert_int_equal(single_core_propose(&s), 0);
	s.now += 2;
	commit_entry_3();
	assert_int_equal(single_core_propose(&s), 0);
	assert_int_equal(told(), 2);
}

FIXTURE_TEST(each_append_tells_while_saves_are_slow)
{
	s.core->commit_notice.slow_saves = 15;
	assert_int_equal(single_core_propose(&s), 0);
	s.now += 2;
	commit_entry_3();
	assert_int_equal(told(), 0);
	assert_int_equal(single_core_propose(&s), 0);
	assert_int_equal(told(), 3);

	s.now += 1;
	single_core_save_newest(&s);
	single_core_acknowledge(&s, 2, 4);
	assert_int_equal(single_core_status(&s).commit, 4);
	assert_int_equal(single_core_propose(&s), 0);
	assert_int_equal(told(), 3);
}

FIXTURE_TEST(a_read_brings_the_notice)
{
	GIVEN_A_NOTICE_HELD_BACK();
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_READ,
					       .from = 2,
					       .term = 2,
					       .round = 1,
					       .lease = true});
	assert_int_equal(told(), 3);
}

FIXTURE_TEST(the_proposer_is_told_at_once)
{
	const uint32_t size = 10;
	const raft_id origin = 2;

	single_core_step(&s,
			 (struct raft_event){.kind = RAFT_EV_PROPOSE,
					     .propose = {.sizes = &size,
							 .count = 1,
							 .origins = &origin,
							 .origin_count = 1}});
	commit_entry_3();
	assert_int_equal(told(), 3);
}

FIXTURE_TEST(a_configuration_is_told_at_once)
{
	assert_int_equal(
		single_core_change(&s, MEMBERS(VOTERS(1, 2, 3), LEARNERS(4))),
		0);
	commit_entry_3();
	assert_int_equal(told(), 3);
}
