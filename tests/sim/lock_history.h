/* SPDX-License-Identifier: Apache-2.0 */
/* lock_history.h - checks what the clients of lock_client.h were promised.
 *
 * It uses none of the rules in fs/tree. It knows what the clients were told,
 * and at which log index writes took effect and sessions ended. A client holds
 * a lock from its grant until it begins to free it or its session ends.
 *
 *   LH1  No two clients hold conflicting locks at the same log index. A lock
 *        whose grant is reported after the end of its session was held just
 *        before that end.
 *   LH2  No write under a lock takes effect after a conflicting lock was
 *        granted to a successor.
 *   LH3  A write is fenced only if the session of its lock has ended.
 *   LH4  A request fails only with an error that fits it.
 *
 * If a node was wrong (state_faults.h) during a request, neither the answer nor the
 * writes under that lock are judged. */
#ifndef TESTS_SIM_LOCK_HISTORY_H
#define TESTS_SIM_LOCK_HISTORY_H

#include "fs/mount/lock/locker.h"
#include "tests/sim/sim.h"

/* Clients call these three as their node. */

/* Record a request and return its number, which is never 0. The number must be
 * the pid of its lock, and the atime_ns of each write under it. Owners must be
 * unique in the run. */
uint32_t lock_history_request(int node, const struct locker_call *call);
void lock_history_answered(const struct locker_call *call);
void lock_history_freeing(uint64_t owner); /* all its locks */

/* The hooks of the oracle call the others. */

void lock_history_begin(void);
void lock_history_applied(const struct kv_at *at, struct bytes operation,
			  struct bytes result);
void lock_history_session_ended(const struct kv_at *at);
void lock_history_installed(int node); /* a snapshot */
void lock_history_judge(void);

#endif
