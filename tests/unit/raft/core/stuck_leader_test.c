/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a leader that cannot commit, for example because it withholds a snapshot, can still
 * hand over to a voter that has its first entry. */
#include <stddef.h>
#include <stdint.h>

#include "base/status.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/core/single_core.h"

static struct single_core s;

static void two_grant(enum raft_msg_kind kind)
{
	single_core_recv(&s,
			 (struct raft_msg){.kind = kind, .from = 2, .term = 2});
	single_core_recv(&s,
			 (struct raft_msg){.kind = kind, .from = 3, .term = 2});
}

TEST(a_leader_without_a_commit_hands_over_by_name)
{
	single_core_init(&s, 5, 1, 1, LOG(1));
	s.now = raft_deadline(s.core);
	single_core_clock(&s, 0);
	two_grant(RAFT_PREVOTE_REPLY);
	single_core_save_newest(&s);
	two_grant(RAFT_VOTE_REPLY);
	single_core_save_newest(&s);
	single_core_acknowledge(&s, 2, 2);
	assert_int_equal(single_core_status(&s).commit, 1);

	assert_int_equal(single_core_transfer(&s, 0), STATUS_NOT_READY);
	assert_int_equal(single_core_transfer(&s, 3), STATUS_NOT_READY);
	assert_int_equal(single_core_transfer(&s, 2), 0);
	assert_non_null(single_core_sent(&s, RAFT_TIMEOUT_NOW, 2, 0));
	single_core_deinit(&s);
}
