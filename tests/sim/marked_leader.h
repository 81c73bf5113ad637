/* SPDX-License-Identifier: Apache-2.0 */
/* marked_leader.h - checks when a marked leader hands over, and that a demoted
 * voter stays a learner.
 *
 *   ML1  A marked leader has stepped down 2 s after an unmarked voter has caught
 *        up, if no fault concerns the two meanwhile and the voter keeps up. The pause
 *        after an earlier, failed attempt is added.
 *   ML2  A leader with free space and a right state hands over only if it is
 *        marked, and only to an unmarked voter.
 *   ML3  It does not hand over to a voter that has lacked space, been under
 *        repair or heard no majority for the last 3 s.
 *   ML4  After its demotion is acknowledged, a member does not become a voter
 *        unless somebody asks for that.
 *
 * ML1 and ML3 hold only while the network loses and delays nothing. */
#ifndef TESTS_SIM_MARKED_LEADER_H
#define TESTS_SIM_MARKED_LEADER_H

#include "tests/sim/sim.h"

void marked_leader_begin(void);
void marked_leader_event(const struct sim_event *event);
void marked_leader_stepped(int node, const struct raft_out *out);
void marked_leader_died(int node);
/* Is no hand-over due? */
bool marked_leader_is_done(struct buffer *problem);

/* ML4: the demotion of the node is acknowledged, or its promotion requested. */
void marked_leader_demoted(int node);
void marked_leader_promoting(int node);

#endif
