/* SPDX-License-Identifier: Apache-2.0 */
/* final_checks.h - checks in the recovery phase that the healed nodes serve
 * their clients and hold the same, intact state.
 *
 *   P1  Each healed node acknowledges changes and answers strict and fresh
 *       reads, although the other nodes are down or partly connected.
 *   P2  When the clients are idle after that, the healed nodes have applied all
 *       committed entries, up to the same index.
 *   P3  At that index each of them holds the same consistent tree
 *       (replica_agreement.h, A1). Every file is the result of the applied
 *       changes (history.h, H5).
 *
 * verdict_safety.h excuses some nodes, and has its own check for them. */
#ifndef TESTS_SIM_FINAL_CHECKS_H
#define TESTS_SIM_FINAL_CHECKS_H

#include "tests/sim/client.h"

void final_checks_begin(void);
/* Let a client of a healed node do the next missing check. */
void final_checks_step(struct client *c);
void final_checks_died(int node);
bool final_checks_is_given(void); /* does P1 hold on all healed nodes? */
/* Have all checks passed? If not, problem says what is missing. */
bool final_checks_is_done(struct buffer *problem);

#endif
