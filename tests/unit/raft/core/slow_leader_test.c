/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a follower does not stand for election while data of its leader arrives, because the
 * leader's heartbeat may wait behind that data. */
#include <stddef.h>
#include <stdint.h>

#include "tests/lib/unit.h"
#include "tests/unit/raft/core/single_core.h"

static struct single_core s;

/* Return the role of a follower of node 2 after ten election timeouts with only this data. */
static enum raft_role role_after_data_of(raft_id peer)
{
	enum raft_role role;

	single_core_init(&s, 3, 1, 1, LOG(1));
	single_core_append(&s, 1, POS(1, 1), 1, EMPTY);
	for (int i = 0; i < 20; i++) {
		single_core_clock(&s, s.config.election_ms / 2);
		single_core_step(
			&s, (struct raft_event){.kind = RAFT_EV_DATA_ARRIVED,
						.data_arrived = {peer, s.now}});
	}
	role = single_core_status(&s).role;
	single_core_deinit(&s);
	return role;
}

TEST(only_data_of_the_leader_postpones_an_election)
{
	assert_int_equal(role_after_data_of(2), RAFT_FOLLOWER);
	assert_int_not_equal(role_after_data_of(3), RAFT_FOLLOWER);
}
