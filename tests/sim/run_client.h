/* SPDX-License-Identifier: Apache-2.0 */
/* run_client.h - clients that run commands under armed locks (fs/tree/lock/run.h),
 * as `raftfsctl run` does. They share the locker of lock_client.h.
 *
 * A command lives until its deadline, on the drifting clock of its node, even if
 * that node dies. Only a client that ends its run stops it earlier. Other clients
 * close, unlock or convert their lock instead, or take it without a run. The checks
 * use the true time, and none of the rules in fs/tree.
 *
 *   RC1  No two commands live at the same time.
 *   RC2  Nobody else holds the lock while a command lives.
 *   RC3  A later command has a higher fence.
 *   RC4  In the recovery phase, a healed node begins a run. */
#ifndef TESTS_SIM_RUN_CLIENT_H
#define TESTS_SIM_RUN_CLIENT_H

#include "fs/mount/lock/locker.h"
#include "tests/sim/sim.h"

void run_client_begin(void);
void run_client_reset(int node); /* a new life has begun */
/* Start the node's client. The locker is lent while that is busy. */
void run_client_up(int node, struct locker *locker);
bool run_client_busy(int node);
/* Does RC4 hold yet, and have the clients of all healed nodes finished? */
bool run_client_is_done(struct buffer *problem);

#endif
