/* SPDX-License-Identifier: Apache-2.0 */
/* step_log.h - writes events and actions as text, one line each, for tests and
 * debugging.
 *
 * An example is "recv append n1->n2 t=3 prev=7/2 last=9 ...". Ids are shown as
 * their low 16 bits in hexadecimal, which is enough to tell members apart. */
#ifndef RAFT_NODE_STEP_LOG_H
#define RAFT_NODE_STEP_LOG_H

#include "base/bytes.h"
#include "raft/core/raft.h"

void step_log_event(struct buffer *out, const struct raft_event *ev);
void step_log_action(struct buffer *out, const struct raft_action *action);

/* Log a step at debug level. A node does that if RAFTFS_TRACE was set in the
 * environment at node_open(). */
void step_log_write(const struct raft_event *ev, int rc,
		    const struct raft_out *actions);

#endif
