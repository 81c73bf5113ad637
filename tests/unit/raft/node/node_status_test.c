/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: other threads read at the leader's commit index only while the core
 * allows that. They learn of each contact with a leader. */
#include <stddef.h>
#include <stdint.h>

#include "base/clock.h"
#include "base/mem.h"
#include "raft/node/node_internal.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/core/single_core.h"

TEST(an_open_offer_suspends_reads_by_the_leader_lease)
{
	struct node *n = mem_zalloc(sizeof *n);
	raft_index index = 0;

	n->raft.commit = 7;
	n->raft.leader_lease_until = UINT64_MAX;
	node_status_publish_leases(n);
	assert_false(node_leader_lease(n, &index));

	n->raft.commit = 8;
	n->raft.read_at_commit_until = UINT64_MAX;
	node_status_publish_leases(n);
	assert_true(node_leader_lease(n, &index));
	assert_int_equal(index, 8);
	mem_free(n);
}

/* The status is published only after all steps of an iteration. */
TEST(a_leader_counts_as_heard_after_its_term_has_ended)
{
	struct node *n = mem_zalloc(sizeof *n);
	struct single_core s;

	single_core_init(&s, 3, 1, 1, LOG(1));
	s.now = clock_ms() + 60000; /* so that no timer of the core expires */
	single_core_append(&s, 1, POS(1, 1), 1, EMPTY);
	n->core = s.core;
	n->out = s.out;
	n->now = s.now;
	driver_step(n, &(struct raft_event){.kind = RAFT_EV_CLOCK});
	single_core_recv(&s, (struct raft_msg){.kind = RAFT_VOTE,
					       .from = 3,
					       .term = 2,
					       .pos = POS(1, 1),
					       .transfer = true});
	driver_step(n, &(struct raft_event){.kind = RAFT_EV_CLOCK});

	assert_int_equal(n->raft.leader, 0);
	assert_int_equal(node_led(n), s.now);
	single_core_deinit(&s);
	mem_free(n);
}
