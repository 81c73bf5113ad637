/* SPDX-License-Identifier: Apache-2.0 */
/* read_tickets.h - tracks the reads that a core has accepted and not answered
 * yet, and the lowest read index that each may get (raft_properties.h, RP8;
 * raft_invariants.h, RI7). */
#ifndef TESTS_SIM_READ_TICKETS_H
#define TESTS_SIM_READ_TICKETS_H

#include "raft/core/raft.h"

enum { TICKETS_MAX = 256 };

struct read_tickets {
	struct ticket {
		uint64_t number;
		raft_index floor; /* the commit index when the read began */
	} at[TICKETS_MAX];
	size_t count;
};

void read_tickets_add(struct read_tickets *t, uint64_t number,
		      raft_index committed);
/* The node answers one of them. The run fails if the answer is wrong. */
void read_tickets_answer(struct read_tickets *t, int node,
			 const struct raft_action *action);

#endif
