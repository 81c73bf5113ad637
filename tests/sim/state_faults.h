/* SPDX-License-Identifier: Apache-2.0 */
/* state_faults.h - the faults that only a verification is sure to find.
 *
 * A silent change alters, removes or adds one key in a node's next commit. The
 * replica is then wrong, until it is replaced or the key is overwritten. Its
 * snapshots are wrong too. The keys that begin with 'm' are spared: they are
 * Raft's own state, and the other oracles assume that it is right.
 *
 * Rot makes a database fail its scrub, and perhaps each read of one key. It
 * lasts until the database is replaced, and is in the snapshots made of it.
 *
 * A node with either fault may discard its data at any time, so it counts as
 * lost (quorums.h). But some silent changes strike a second node regardless,
 * and snapshots spread them. If too many nodes then discard their data, the run
 * ends without a recovery phase. */
#ifndef TESTS_SIM_STATE_FAULTS_H
#define TESTS_SIM_STATE_FAULTS_H

#include "tests/sim/sim.h"

void state_faults_begin(void);

/* For fault.c, which draws the node. */
void state_faults_change(int node);
void state_faults_rot(int node);

/* For state.c: the batch is about to be committed. Return whether a silent
 * change was added to it. */
bool state_faults_strike(int node, struct kv_batch *b);
/* Has this incarnation ever had a silent change? */
bool state_faults_has_struck(raft_id id);

#endif
