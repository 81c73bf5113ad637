/* SPDX-License-Identifier: Apache-2.0 */
/* rollback_client.h - the processes and the oracle of a run with rollbacks (rollbacks.h).
 *
 * On soft and hard mounts, processes append, set a file on the condition of its version,
 * and write under an exclusive lock. They live in their node's memory, so they go back in
 * time with it. The other clients and checks of oracle.h assume that no node does, so
 * rollback_history.h takes their place.
 *
 * In the recovery phase, each process of a healed node must write under the lock. */
#ifndef TESTS_SIM_ROLLBACK_CLIENT_H
#define TESTS_SIM_ROLLBACK_CLIENT_H

#include "tests/sim/sim.h"

extern const struct sim_oracle rollback_oracle;

/* Has the node had a session, and have all calls reached kv or the locker? Any other
 * call is simply made again after a rollback, like the rest of its program. */
bool rollback_client_allows_image(int node);

#endif
