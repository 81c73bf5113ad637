/* SPDX-License-Identifier: Apache-2.0 */
/* entry_record.h - records every entry that any log has ever had.
 *
 * An entry must have the same predecessor in all logs. Log matching follows
 * from that by induction (raft_properties.h, RP3). If the entry holds a
 * configuration, all nodes must see the same one (raft_invariants.h, RI5). A
 * violation fails the run. */
#ifndef TESTS_SIM_ENTRY_RECORD_H
#define TESTS_SIM_ENTRY_RECORD_H

#include "raft/core/raft.h"

void entries_reset(void);
/* The node has this entry; before is the term of the previous one. */
void entries_add(int node, raft_index index, raft_term term, raft_term before);
/* These members are in force at the node because of this entry. */
void entries_add_members(int node, raft_index index, raft_term term,
			 const struct raft_members *members);

#endif
