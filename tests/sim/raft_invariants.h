/* SPDX-License-Identifier: Apache-2.0 */
/* raft_invariants.h - checks all Raft cores together, after each step of one.
 *
 * These are the properties RP1 to RP9 of tests/lib/models/raft_properties.h, and:
 *
 *   RI1  In one life, the term, the commit index and the applied index never
 *        fall, and the vote of a term never changes. Always
 *        base <= applied <= commit <= last, and saved <= last.
 *   RI2  A leader commits only by counting entries of its own term (Raft
 *        paper, section 5.4.2).
 *   RI3  What a leader takes as settled is durable on every member.
 *   RI4  A snapshot that is loaded holds committed entries only, and is newer
 *        than the commit index that it replaces.
 *   RI5  An entry brings the same configuration to all nodes.
 *   RI6  A node boots with the term and the vote that it has told others.
 *   RI7  Each read that a core has accepted is answered once, unless the node
 *        dies.
 *   RI8  No node suspects another of contradicting its committed entries
 *        (raft/core/extensions/divergence.c, DV1).
 *
 * What a boot must find on the disk is in tests/sim/durable_log.h. An invariant
 * that does not hold ends the run (sim_fail). All memory is the world's. */
#ifndef TESTS_SIM_RAFT_INVARIANTS_H
#define TESTS_SIM_RAFT_INVARIANTS_H

#include "tests/sim/sim.h"

void invariants_begin(void);
void invariants_booted(int node, const struct raft *core,
		       const struct raft_boot *boot);
void invariants_stepped(int node, const struct raft *core,
			const struct raft_event *event, int rc,
			const struct raft_out *out);
void invariants_died(int node);
/* The disk of the node is damaged: accept what it boots with. */
void invariants_damaged(int node);
/* The disk of a node that does not run is replaced by an older copy. */
void invariants_disk_restored(int node);

/* The highest index that any node has committed. */
raft_index invariants_committed(void);
/* The term of a committed entry; 0: none is committed there. */
raft_term invariants_term(raft_index index);

/* The commit index that the node has on disk. */
raft_index invariants_durable_commit(int node);
/* The status of the node's core after its last step; nullptr: it does not run. */
const struct raft_status *invariants_status(int node);

#endif
