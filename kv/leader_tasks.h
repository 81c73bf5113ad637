/* SPDX-License-Identifier: Apache-2.0 */
/* leader_tasks.h - what only the leader does, about once a second.
 *
 * The leader proposes the root, and ends the sessions of silent nodes. It calls
 * the machine's timers() and, when every live session has sent a keep-alive, its
 * gc(). It does all that only while a majority follows it and its state is the
 * newest. A session does not count if its node waits for a snapshot to learn of it.
 *
 * The state does not record when a node was last heard, so a new leader counts
 * silence from its election. */
#ifndef KV_LEADER_TASKS_H
#define KV_LEADER_TASKS_H

#include <stdint.h>

#include "kv/apply/applied_times.h"

struct kv;

/* All fields are (lock). */
struct leader_tasks {
	bool are_due;	  /* the maintenance thread must run them */
	uint64_t last_ms; /* when they were last due */
	/* They are also due then, because a session or a timer may end. */
	uint64_t expiry_ms;
	uint64_t root_proposed_ms; /* 0: never */
	uint64_t elected_index;	   /* the log ended here at the election */
	struct applied_times applied_times; /* kept by followers too */
};

/* last_index is that of the log. Lock held. */
void leader_tasks_on_elected(struct kv *kv, uint64_t last_index);
/* Wake the maintenance thread if the tasks are due. Lock held. */
void leader_tasks_tick(struct kv *kv, uint64_t now);
/* Run the tasks once if this node leads. Blocks; no lock may be held. */
void leader_tasks_run(struct kv *kv);

#endif
