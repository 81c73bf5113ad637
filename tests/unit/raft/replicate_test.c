/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a heartbeat waits behind entries only on a link that is known to be fast. A leader
 * knows whether a member lags, and whose answers count. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "raft/raft_internal.h"
#include "tests/unit/raft/single_core.h"

static void propose(struct single_core *s, uint32_t size)
{
	struct raft_event ev = {.kind = RAFT_EV_PROPOSE,
				.propose = {.sizes = &size, .count = 1}};

	assert_int_equal(single_core_step(s, ev), 0);
	single_core_save_newest(s);
}

/* Node 2 acknowledges 1 MiB at once. Then it is sent what takes a second at 1 Mbit/s. */
static bool heartbeat_overtakes(bool gets_references)
{
	struct single_core s;
	bool is_ahead;

	single_core_init_leader(&s);
	s.core->config.adapts = true;
	propose(&s, 1 << 20);
	single_core_recv(&s,
			 (struct raft_msg){.kind = RAFT_APPEND_REPLY,
					   .from = 2,
					   .term = 2,
					   .pos.index = 3,
					   .last = 3,
					   .round = 1,
					   .gets_references = gets_references});
	propose(&s, 125000);
	single_core_clock(&s, s.config.heartbeat_ms);
	is_ahead = single_core_sent(&s, RAFT_APPEND, 2, 0)->send.ahead;
	single_core_deinit(&s);
	return is_ahead;
}

static void a_reference_does_not_show_that_a_link_is_fast(void **state)
{
	(void)state;
	assert_false(heartbeat_overtakes(false));
	assert_true(heartbeat_overtakes(true));
}

static void only_a_member_that_answers_can_lag(void **state)
{
	struct single_core s;

	(void)state;
	single_core_init_leader(&s);
	propose(&s, 1000); /* entry 3 */
	propose(&s, 1000);
	assert_true(raft_has_lagging_member(s.core, 3, 4, 999));
	assert_false(raft_has_lagging_member(s.core, 3, 4, 1000));
	single_core_step(&s, (struct raft_event){.kind = RAFT_EV_LINK,
						 .link = {.peer = 2}});
	assert_false(raft_has_lagging_member(s.core, 3, 4, 999));
	single_core_deinit(&s);
}

/* Node 3 answers when only the data of node 2 keeps the leader in office. */
static raft_index commit_after_late_answer(bool is_reconnected,
					   raft_ms delay_ms, bool has_old_reply)
{
	struct single_core s;
	raft_index commit;

	single_core_init_leader(&s);
	propose(&s, 1000); /* entry 3 */
	s.now += s.config.election_ms - 1;
	single_core_step(&s, (struct raft_event){.kind = RAFT_EV_DATA_ARRIVED,
						 .data_arrived = {2, s.now}});
	if (is_reconnected) {
		single_core_step(&s, (struct raft_event){.kind = RAFT_EV_LINK,
							 .link = {.peer = 3,
								  .up = true}});
	}
	s.now += delay_ms;
	if (has_old_reply) {
		single_core_acknowledge(&s, 2, 2);
	}
	single_core_acknowledge(&s, 3, 3);
	commit = single_core_status(&s).commit;
	single_core_deinit(&s);
	return commit;
}

static void a_restored_node_cannot_revive_a_replaced_leader(void **state)
{
	(void)state;
	assert_int_equal(commit_after_late_answer(false, 2, false), 3);
	assert_int_equal(commit_after_late_answer(true, 2, false), 2);
	assert_int_equal(commit_after_late_answer(true, 2, true), 2);
	assert_int_equal(commit_after_late_answer(true, 600, false), 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_reference_does_not_show_that_a_link_is_fast),
		cmocka_unit_test(only_a_member_that_answers_can_lag),
		cmocka_unit_test(
			a_restored_node_cannot_revive_a_replaced_leader),
	};

	return cmocka_run_group_tests_name("raft/replicate", tests, NULL, NULL);
}
