/* SPDX-License-Identifier: Apache-2.0 */
/* registration_history.h - a model of the names that registration_client.h uses.
 *
 * It follows the operations and the ends of sessions as they are first applied,
 * and knows nothing of how the tree stores a registration.
 *
 *   RH1  After each operation, the tree has the files of the model. So a file goes
 *        in the very entry that ends its session, and no other file goes with it.
 *   RH2  A registration gets EBUSY exactly if a registered file has the name, and
 *        EEXIST exactly if an ordinary one has it.
 *   RH3  While its session lasts, a registration ends only after its handle was
 *        closed.
 *   RH4  A wait ends only after its file has left its name, unless its node has been
 *        wrong (state_faults.h) since the handle was opened.
 *   RH5  A fresh read shows nothing older than what any node had applied when the
 *        read began.
 *
 * The world owns all memory. */
#ifndef TESTS_SIM_REGISTRATION_HISTORY_H
#define TESTS_SIM_REGISTRATION_HISTORY_H

#include "tests/sim/sim.h"

enum { REGISTRATION_NAMES = 6, REGISTRATION_HANDLES_MAX = 600 };

/* The names are in the root. */
const char *registration_name(unsigned name);

void registration_history_begin(void);
void registration_history_applied(int node, const struct kv_at *at,
				  struct bytes operation, struct bytes result);
void registration_history_session_ended(const struct kv_at *at);
void registration_history_installed(int node); /* a snapshot */

/* Return a new handle of this node; 0: there have been enough. */
uint64_t registration_history_open(int node);
void registration_history_close(uint64_t handle);
bool registration_history_is_open(uint64_t handle);
/* Does the file of the handle have the name that it was made with? */
bool registration_history_is_in_place(uint64_t handle);
/* Its file must have left its name (RH4). */
void registration_history_wait_ended(uint64_t handle);
/* Return a handle that still has a registration, or 0. */
uint64_t registration_history_leftover(void);

/* Does the name have a file whose registrant is dead, paused or cut off from this node? */
bool registration_history_is_doomed(unsigned name, int node);
/* Wait at most ns, or until some node is the first to apply the end of a session. */
void registration_history_pause(uint64_t ns);
/* Return the last index that any node has applied. */
raft_index registration_history_newest(void);
/* RH5: the name led to ino, or to nothing if that is 0. With REGISTRATION_NAMES:
 * some name did. `floor` is the newest index at the start of the read. */
void registration_history_read(int node, unsigned name, uint64_t ino,
			       raft_index floor);

#endif
