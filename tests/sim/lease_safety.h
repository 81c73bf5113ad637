/* SPDX-License-Identifier: Apache-2.0 */
/* lease_safety.h - checks the read leases of all nodes in true time.
 *
 *   LS1  While a life of a node may rely on a read lease, every entry that any
 *        node has committed is one that this life has revoked
 *        (tests/lib/models/raft_properties.h, RP10).
 *   LS2  Attributes are promised to the kernel only for such a time.
 *
 * A life may rely on a lease until its own clock shows the latest end that its
 * core has ever reported. That holds even if the core gives the lease up or the
 * process ends, because the kernel keeps what it was promised. */
#ifndef TESTS_SIM_LEASE_SAFETY_H
#define TESTS_SIM_LEASE_SAFETY_H

#include "tests/sim/sim.h"

void lease_safety_begin(void);
/* Call these two after their namesakes in raft_invariants.h. */
void lease_safety_booted(int node, const struct raft *core);
void lease_safety_stepped(int node, const struct raft *core,
			  const struct raft_event *event);
void lease_safety_promised(int node, uint64_t until_ms); /* on its clock */
void lease_safety_died(int node);

#endif
