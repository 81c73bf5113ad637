/* SPDX-License-Identifier: Apache-2.0 */
/* verdict_safety.h - checks that a healthy majority is never overwritten, and
 * that the verification finds what it must (kv/verify/verdict.h).
 *
 * A state is healthy if it equals that of reference_replica.h, and otherwise
 * wrong. In a run without silent changes all are healthy.
 *
 *   VS1  A digest is that of the healthy state exactly if its state is healthy.
 *        No round finds a difference or an inconsistency without a wrong
 *        state, or damage without rot.
 *   VS2  A healthy state is found different, or discarded by a verdict, only if
 *        most voters are wrong, and more of them have had a silent change of
 *        their own than there are healthy voters. So copies of a fault do not
 *        count, unless all voters were wrong once.
 *   VS3  A verdict makes a node discard its state only if each other voter had
 *        a digest in that round. No two voters are under such a repair at once.
 *   VS4  A node that was found different or disputed offers no snapshot of that
 *        state, until a round finds that it prevails. Once that is on its disk,
 *        it lasts over restarts. No node offers a snapshot that has rot.
 *   VS5  If most voters are healthy, and their witnesses outnumber the wrong
 *        voters, each wrong member is found different.
 *   VS6  In the recovery phase each healed node gets rid of its rot, and each
 *        wrong replica is repaired. Otherwise a round of that phase shows why
 *        not: it is undecided, the wrong state prevails, or a voter is gone
 *        or is denied a snapshot because of a dispute. No round is required if
 *        that keeps all from committing. */
#ifndef TESTS_SIM_VERDICT_SAFETY_H
#define TESTS_SIM_VERDICT_SAFETY_H

#include "tests/sim/sim.h"

void verdict_safety_begin(void);
void verdict_safety_recovery(void);
void verdict_safety_booted(int node, const struct raft_boot *boot);
/* Call this after invariants_stepped(). */
void verdict_safety_stepped(int node);
void verdict_safety_died(int node);

/* These are the hooks of the same names in sim.h. */
void verdict_safety_judged(int node, const struct round *r,
			   const struct verdict *v);
void verdict_safety_marked(int node, bool is_suspect);
void verdict_safety_discards(int node, bool by_verdict);
void verdict_safety_offers(int node, bool has_rot);

/* Is the node excused from final_checks.h? It is while it has a state fault, or
 * is outvoted by a wrong majority, or a suspect leader withholds a snapshot that
 * the node or the quorum needs. */
bool verdict_safety_excuses(int node);
/* Does VS6 hold? If not, problem says what is missing. */
bool verdict_safety_is_done(struct buffer *problem);

#endif
