/* SPDX-License-Identifier: Apache-2.0 */
/* status_events.h - records changes of the members, their links and the quorum
 * (base/metrics/recent_events.h), by comparing the node's status from tick to tick. */
#ifndef KV_STATUS_STATUS_EVENTS_H
#define KV_STATUS_STATUS_EVENTS_H

#include "raft/node/node_status.h"

struct kv;

enum seen_state { SEEN_NEVER, SEEN_UP, SEEN_DOWN };

struct seen_member {
	char name[LIMIT_NODE_NAME_BYTES + 1];
	enum wire_standing standing;
	enum seen_state link;
};

/* It begins as all zeros, and belongs to the thread of the ticks. */
struct status_events {
	size_t member_count;
	struct seen_member members[LIMIT_PEERS];
	enum seen_state quorum;
	uint64_t
		leaderless_ms; /* since when there is no quorum; 0: there is one */
	/* After a start or an outage: the term and the end of the log then, and the commit
	 * index that the leader had when it was heard again, or 0. */
	bool is_catching_up;
	raft_term catch_up_term;
	raft_index catch_up_from, catch_up_to;
};

void status_events_tick(struct kv *kv, const struct node_status *s,
			uint64_t now_ms);
/* On any thread: record why this leader calls node_hand_over(). */
void status_events_hand_over(struct kv *kv, const char *why);

#endif
