/* SPDX-License-Identifier: Apache-2.0 */
/* hard_client.h - processes that lock some files and change another one, as
 * LevelDB does. They run on all nodes if the plan has hard mounts. Each node
 * has a locker for them, which is hard or soft.
 *
 * A process takes up to three locks in the order of their files, so there are no
 * deadlocks. On a hard node it then makes changes without a deadline, and may
 * unlock a file or lock more of it between them. At last it closes its files and
 * makes one more change. Some waits for a lock are interrupted. hard_history.h
 * checks the outcomes. No process begins in the recovery phase.
 *
 *   HW1  The processes of healed nodes finish, so every call is answered.
 *   HW2  After that, none of their locks and requests is left in the state. */
#ifndef TESTS_SIM_HARD_CLIENT_H
#define TESTS_SIM_HARD_CLIENT_H

#include "tests/sim/sim.h"

void hard_client_begin(void);
void hard_client_up(int node);	 /* starts the node's locker and processes */
bool hard_client_busy(int node); /* may they still call kv? */
/* Do HW1 and HW2 hold yet? All healed nodes must be up. */
bool hard_client_is_done(struct buffer *problem);

#endif
