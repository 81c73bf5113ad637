/* SPDX-License-Identifier: Apache-2.0 */
/* stat_client.h - programs that call stat(2) through kernel_model.h.
 *
 * They run if plan.has_kernel is set. Each asks for one name in bursts, because
 * only names in constant use are cached. A file that is never renamed may be
 * kept open for fstat(2) instead. Every answer is judged as a fresh read
 * (history.h). The programs outlive their daemon until a call fails, but they do
 * not outlive a power cut. */
#ifndef TESTS_SIM_STAT_CLIENT_H
#define TESTS_SIM_STAT_CLIENT_H

#include "tests/sim/sim.h"

void stat_client_begin(void);
void stat_client_up(int node);
bool stat_client_busy(int node); /* the node is stopping */
void stat_client_died(int node, enum sim_death why);

#endif
