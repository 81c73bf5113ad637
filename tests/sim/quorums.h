/* SPDX-License-Identifier: Apache-2.0 */
/* quorums.h - decides which faults the cluster can survive.
 *
 * A host is fit if it has the data of a member, neither corrupted nor wiped. A
 * lasting fault is injected only if the fit hosts remain a quorum of every
 * configuration that may be in force.
 *
 * Any configuration that a core has had may be in force, until a later one is
 * committed. So may the configuration that a pending removal would produce. */
#ifndef TESTS_SIM_QUORUMS_H
#define TESTS_SIM_QUORUMS_H

#include "tests/sim/sim_internal.h"

void quorums_reset(void);
/* Record the core's configuration, which may have changed. */
void quorums_saw(const struct raft *core);

/* Record a request to remove the node. For a while it may take effect. Return
 * true if an earlier request with an unknown outcome may also still do so. */
bool quorums_leaves(int node);
/* Record the answer to a removal. After a refusal, the run fails if the member
 * is removed without a new request. That check is skipped if an earlier removal
 * of the member was acknowledged. */
void quorums_answered(int node, bool refused);

/* Are these hosts a quorum of every configuration that may be in force? The
 * second function asks whether they are a quorum of at least one, or become
 * one if their learners are promoted. */
bool quorums_is_quorum(const bool *hosts);
bool quorums_is_any_quorum(const bool *hosts);
/* Are they also such a quorum after the promotion of the other learners? */
bool quorums_stays_quorum(const bool *hosts);
void quorums_fit(bool *hosts);
/* Is the node a voter or learner in any such configuration? */
bool quorums_is_member(int node);
bool quorums_is_voter(int node);
/* Does the cluster survive if the node loses its data, or if it is removed? */
bool quorums_can_lose(int node);
bool quorums_can_remove(int node);
/* The same as quorums_can_lose(), if the other nodes with state faults keep
 * their data. */
bool quorums_can_lose_now(int node);
bool quorums_are_same(const struct raft_members *a,
		      const struct raft_members *b);

#endif
