/* SPDX-License-Identifier: Apache-2.0 */
/* replica_agreement.h - checks that all nodes apply the same operations with
 * the same effect.
 *
 *   A1  At a given index, every life of every node applies the same operation.
 *       Its time, its result and the state after it are the same too.
 *   A2  Only committed entries are applied. Within a life their indexes rise,
 *       except when a batch could not be committed and is repeated.
 *
 * A state in memory is compared after every operation. agreement_compare()
 * compares any state on request. The world owns all memory. */
#ifndef TESTS_SIM_REPLICA_AGREEMENT_H
#define TESTS_SIM_REPLICA_AGREEMENT_H

#include "tests/sim/sim.h"

void agreement_begin(void);
void agreement_applied(int node, const struct kv_at *at, struct bytes operation,
		       struct bytes result);
void agreement_dropped(int node, raft_index applied);
void agreement_died(int node);

/* Compare the node's whole state, read through r, with what other nodes had at
 * the same applied index. Also check the invariants of the tree. Return that
 * index, or 0 if it cannot be read. *compared says whether an earlier state was
 * there to compare with. */
raft_index agreement_compare(int node, struct kv_reader *r, bool *compared);

raft_index agreement_last(void); /* the highest applied index of all */

/* The number of the client's operation (history.h); 0: not a client's. */
uint64_t agreement_number(struct bytes operation);

#endif
