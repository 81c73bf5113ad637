/* SPDX-License-Identifier: Apache-2.0 */
/* reference_replica.h - a replica of the world, which no fault can reach.
 *
 * It exists in runs with state faults (state_faults.h), and applies each entry
 * just before the first node does. So the oracles know the right state at each
 * index, however many nodes are wrong. Its operations reach the hook applied()
 * with the node SIM_WORLD. Everything here runs as the world. */
#ifndef TESTS_SIM_REFERENCE_REPLICA_H
#define TESTS_SIM_REFERENCE_REPLICA_H

#include "kv/verify/digest.h"
#include "tests/sim/sim.h"

void reference_begin(void);
/* The open batch, for sim_batch(). */
struct kv_reader *reference_batch(void);
/* Does r hold the right state for its applied index? r must belong to a
 * memstore. */
bool reference_agrees(struct kv_reader *r);
/* The digest of the right state in the round with this index. */
struct digest reference_digest(raft_index round);

#endif
