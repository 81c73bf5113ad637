/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: other threads read at the leader's commit index only while the core
 * allows that. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/mem.h"
#include "raft/node/node_internal.h"

static void an_open_offer_suspends_reads_by_the_leader_lease(void **state)
{
	struct node *n = mem_zalloc(sizeof *n);
	raft_index index = 0;
	(void)state;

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

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(
			an_open_offer_suspends_reads_by_the_leader_lease),
	};

	return cmocka_run_group_tests_name("raft/node/node_status", tests, NULL,
					   NULL);
}
