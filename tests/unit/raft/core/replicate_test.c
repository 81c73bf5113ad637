/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a heartbeat waits behind entries only on a link that is known to be fast. A leader
 * knows whether a member lags, and whose answers count. */
#include <stddef.h>
#include <stdint.h>

#include "raft/core/raft_internal.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/core/single_core.h"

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

TEST(a_reference_does_not_show_that_a_link_is_fast)
{
	assert_false(heartbeat_overtakes(false));
	assert_true(heartbeat_overtakes(true));
}

TEST(only_a_member_that_answers_can_lag)
{
	struct single_core s;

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

/* Node 3 is silent. Node 2 replies to each heartbeat, as a learner or as a voter. */
static enum raft_role role_after_replies(bool confirms_rounds)
{
	struct single_core s;
	enum raft_role role;

	single_core_init_leader(&s);
	for (raft_ms end = s.now + s.config.election_ms; s.now < end;) {
		single_core_clock(&s, s.config.heartbeat_ms);
		single_core_recv(&s,
				 (struct raft_msg){.kind = RAFT_APPEND_REPLY,
						   .from = 2,
						   .term = 2,
						   .pos.index = 2,
						   .last = 2,
						   .round = confirms_rounds});
	}
	role = single_core_status(&s).role;
	single_core_deinit(&s);
	return role;
}

TEST(a_waiting_voter_keeps_no_leader_in_office)
{
	assert_int_equal(role_after_replies(true), RAFT_LEADER);
	assert_int_equal(role_after_replies(false), RAFT_FOLLOWER);
}

/* Node 3 has confirmed nothing for long. It could never catch up without a snapshot. */
TEST(a_waiting_voter_gets_a_snapshot)
{
	struct single_core s;

	single_core_init_leader(&s);
	for (raft_ms end = s.now + s.config.election_ms; s.now <= end;) {
		single_core_clock(&s, s.config.heartbeat_ms);
		single_core_acknowledge(&s, 2, 2);
	}
	single_core_step(&s, (struct raft_event){.kind = RAFT_EV_APPLIED,
						 .applied.index = 2});
	single_core_step(
		&s, (struct raft_event){.kind = RAFT_EV_COMPACTED,
					.compacted = {.index = 2, .term = 2}});
	assert_null(single_core_action(&s, RAFT_DO_SEND_SNAP, 0));
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_APPEND_REPLY,
					       .from = 3,
					       .term = 2,
					       .last = 2,
					       .reject = true});
	assert_non_null(single_core_action(&s, RAFT_DO_SEND_SNAP, 0));
	single_core_deinit(&s);
}
