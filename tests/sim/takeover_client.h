/* SPDX-License-Identifier: Apache-2.0 */
/* takeover_client.h - processes on hard mounts that outlive their daemon. They run on
 * all nodes if the plan has takeovers, three on each.
 *
 * A process opens two files that others use too, and a scratch file that it may
 * unlink. It locks, downgrades and unlocks ranges and whole files, takes the node lock
 * and local locks (locker.h, LC11 and LC12), closes files, and makes changes. A second
 * thread makes some of the changes, so they overlap its other calls. At last the
 * process closes its files and makes one more change.
 *
 * If its node is killed or stopped, the next life continues the session, resumes the
 * locker and repeats the calls that were not answered, as a takeover does. Many nodes
 * are killed just after they have got a new session, when they reclaim. The processes
 * end only with a power cut or a wipe. takeover_history.h checks the outcomes.
 *
 *   TW1  The processes of healed nodes finish, so every call is answered.
 *   TW2  After that, none of their locks and requests is left in the state. */
#ifndef TESTS_SIM_TAKEOVER_CLIENT_H
#define TESTS_SIM_TAKEOVER_CLIENT_H

#include "tests/sim/sim.h"

void takeover_client_begin(void);
/* Return what the life that is starting inherits, for kv_open(). */
struct kv_session_resume takeover_client_inheritance(int node);
void takeover_client_up(int node);
bool takeover_client_busy(int node); /* may they still call kv? */
void takeover_client_died(int node, enum sim_death why);
void takeover_client_unmount(int node); /* it is down; its processes end */
/* Do TW1 and TW2 hold yet? All healed nodes must be up. */
bool takeover_client_is_done(struct buffer *problem);

#endif
