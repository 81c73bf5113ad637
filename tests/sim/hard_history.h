/* SPDX-License-Identifier: Apache-2.0 */
/* hard_history.h - checks what the processes of hard_client.h were promised.
 *
 * It uses none of the rules in fs/tree or fs/mount, and knows nothing of dormant
 * locks. It knows what the processes were told, and at which log index requests
 * and changes took effect and sessions ended.
 *
 * A lock is open from its grant until its process begins to free it. A process
 * relies on an open lock until the session of the grant ends. If one of its
 * changes lands in a later session, it has relied on the lock all the time, and
 * does so until that session ends.
 *
 *   HH1  No lock is granted while a process relies on a conflicting one.
 *   HH2  No change of a process lands after a lock was granted that conflicts
 *        with one of its open locks.
 *   HH3  When a change lands, the state lists all open locks of its process as
 *        held in the session of the change. So they come back together.
 *   HH4  A change that succeeds is applied exactly once, and one that fails is
 *        not applied. No call fails for lack of a quorum.
 *   HH5  A call fails with EIO only if another node has wanted a lock of the
 *        process after the end of its session, and the process has not closed
 *        its files since. So locks that nobody has wanted come back.
 *
 * On a soft node, processes make no changes, and only HH1 applies. */
#ifndef TESTS_SIM_HARD_HISTORY_H
#define TESTS_SIM_HARD_HISTORY_H

#include "fs/mount/lock/locker.h"
#include "fs/tree/tree.h"
#include "tests/sim/sim.h"

/* Processes call these as their node. A pid must be unique in the run, and so
 * must the owners of different processes. */

/* Record a request, and write its number into call->lock.process. */
void hard_history_request(struct locker_call *call);
void hard_history_answered(const struct locker_call *call);
/* The process begins to free its locks on ino. */
void hard_history_freeing(uint32_t pid, uint64_t ino);
void hard_history_closed(uint32_t pid); /* all its files */
/* Record a change and return its number. Append the data that it must write. */
uint32_t hard_history_change(uint32_t pid, struct buffer *data);
/* error is 0 or a positive errno. */
void hard_history_changed(uint32_t number, int error);

/* The hooks of the oracle call the others. */

void hard_history_begin(void);
void hard_history_applied(int node, const struct kv_at *at,
			  struct bytes operation, struct bytes result);
void hard_history_session_ended(const struct kv_at *at);
void hard_history_installed(int node); /* a snapshot */
void hard_history_judge(void);

#endif
