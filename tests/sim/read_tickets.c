/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/read_tickets.h"

#include "tests/sim/raft_invariants.h"

void read_tickets_add(struct read_tickets *t, uint64_t number,
		      raft_index committed)
{
	CHECK(t->count < TICKETS_MAX);
	t->at[t->count++] =
		(struct ticket){.number = number, .floor = committed};
}

void read_tickets_answer(struct read_tickets *t, int node,
			 const struct raft_action *action)
{
	for (size_t i = 0; i < t->count; i++) {
		struct ticket asked = t->at[i];

		if (asked.number != action->read.ticket) {
			continue;
		}
		if (action->read.status == 0 &&
		    action->read.index < asked.floor) {
			sim_fail("RP8 %s reads at %lu, asked when %lu was "
				 "committed",
				 sim_name(node),
				 (unsigned long)action->read.index,
				 (unsigned long)asked.floor);
		}
		if (action->read.index > invariants_committed()) {
			sim_fail("RP8 %s reads at %lu, which is not committed",
				 sim_name(node),
				 (unsigned long)action->read.index);
		}
		t->at[i] = t->at[--t->count];
		return;
	}
	sim_fail("RI7 %s answers ticket %lu, which does not wait",
		 sim_name(node), (unsigned long)action->read.ticket);
}
