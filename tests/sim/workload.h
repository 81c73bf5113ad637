/* SPDX-License-Identifier: Apache-2.0 */
/* workload.h - drives the clients of all nodes. Each run draws their number,
 * their speed, their mix of calls and their objects.
 *
 * In the fault phase the clients make random calls. In the recovery phase, the
 * clients of healed nodes run the final checks (final_checks.h). The others
 * continue until all healed nodes have served their clients. */
#ifndef TESTS_SIM_WORKLOAD_H
#define TESTS_SIM_WORKLOAD_H

#include "tests/sim/client.h"

void workload_begin(void);
void workload_up(int node); /* starts the node's clients */
void workload_died(int node);
/* Have all running nodes answered all their changes? */
bool workload_rests(void);
unsigned workload_register(void); /* a register that all clients may change */

#endif
