/* SPDX-License-Identifier: Apache-2.0 */
/* quota_client.h - fills, empties and limits a few directories from all nodes at
 * once, and checks their limits (fs/tree/records/quota.h) after every entry.
 *
 *   QC1  No operation of a client takes a directory beyond a limit, or further
 *        beyond it.
 *   QC2  ENOSPC comes only if the operation might not have fitted. Nothing that
 *        removes or renames gets it.
 *   QC3  Each name below a directory counts, and the tree is consistent.
 *
 * The checks need a state in memory. Otherwise only the final check of the tree
 * verifies the sums. */
#ifndef TESTS_SIM_QUOTA_CLIENT_H
#define TESTS_SIM_QUOTA_CLIENT_H

#include "tests/sim/sim.h"

void quota_client_begin(void);
void quota_client_applied(int node, const struct kv_at *at,
			  struct bytes operation, struct bytes result);

#endif
