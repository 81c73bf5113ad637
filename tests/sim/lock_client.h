/* SPDX-License-Identifier: Apache-2.0 */
/* lock_client.h - clients that take locks through fs/mount/lock/locker.h and write
 * under them. They run on all soft nodes if the plan has locks.
 *
 * In each round a client is a new owner with a new handle. It requests a lock,
 * sometimes a second one, writes, and then unlocks or releases the handle.
 * lock_history.h checks the outcomes. No round begins in the recovery phase.
 *
 *   LW1  The clients of healed nodes finish their rounds, so every waiting
 *        request is served.
 *   LW2  After that, no lock and no request is left in the state. */
#ifndef TESTS_SIM_LOCK_CLIENT_H
#define TESTS_SIM_LOCK_CLIENT_H

#include "tests/sim/sim.h"

void lock_client_begin(void);
void lock_client_up(int node);	 /* starts the node's locker and clients */
bool lock_client_busy(int node); /* may they still call kv? */
/* Do LW1 and LW2 hold yet? All healed nodes must be up. */
bool lock_client_is_done(struct buffer *problem);

#endif
