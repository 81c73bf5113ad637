/* SPDX-License-Identifier: Apache-2.0 */
/* stamper.h - the times with which a leader stamps its entries.
 *
 * A stamp is a date, so it should agree with the leader's wall clock. But the
 * difference of two stamps must be time that has really passed, because the cluster
 * clock adds these up (kv/apply/cluster_clock.h). Only commands need a date, so any
 * other entry is a bridge between two wall clocks, or over a step of one:
 *
 *   SP1  A stamp is that of the previous entry, plus no more than the monotonic time
 *        that has passed since.
 *   SP2  The only exception is a command that follows a bridge. It gets the wall time,
 *        and the time since the bridge is not counted.
 *   SP3  If the leader does not have the previous entry any more, its no-op gets a
 *        time in the first millisecond of 1970, so that nothing is counted.
 *
 * So a new leader credits the time since it received the last entry, or since its own
 * start. These functions read no clock. */
#ifndef RAFT_NODE_STAMPER_H
#define RAFT_NODE_STAMPER_H

#include "raft/log/entry.h"

/* One reading of both clocks. The wall clock was read between the other two. */
struct stamper_time {
	uint64_t before_ns;
	uint64_t wall_ns;
	uint64_t now_ns;
};

struct stamper {
	uint64_t appended_ns; /* when the log last grew, or the node started */
	/* These two are valid only while this node leads. */
	uint64_t stamp_ns; /* of the last entry */
	bool is_after_bridge;
};

/* The node has started, or has appended entries of another leader. */
void stamper_follow(struct stamper *s, uint64_t now_ns);
/* The node has been elected. last_ns is the stamp of its last entry, or 0 if that is
 * not known. Its no-op must be stamped next. */
void stamper_lead(struct stamper *s, uint64_t last_ns,
		  const struct stamper_time *time);
/* Return the stamp for the next entry. */
uint64_t stamper_next(struct stamper *s, enum entry_kind kind,
		      const struct stamper_time *time);
/* Should a no-op precede the next command? Without it, a date would be wrong or much time
 * would not be counted, but the rules above would still hold. */
bool stamper_wants_noop(const struct stamper *s,
			const struct stamper_time *time);

#endif
