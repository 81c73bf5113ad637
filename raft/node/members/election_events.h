/* SPDX-License-Identifier: Apache-2.0 */
/* election_events.h - records why the leader has changed (base/metrics/recent_events.h).
 * Only the thread of the event loop calls it.
 *
 * The winner of an election knows why it stood, and a voter can tell from the request for
 * its vote. Any other node records only who leads, until it gets the winner's description
 * (kv/status/overview.h). */
#ifndef RAFT_NODE_MEMBERS_ELECTION_EVENTS_H
#define RAFT_NODE_MEMBERS_ELECTION_EVENTS_H

#include "base/limits.h"
#include "raft/core/raft.h"

struct node;

/* It begins as all zeros. */
struct election_events {
	/* The last leader that this node knew. It may have left the cluster since. */
	char leader[LIMIT_NODE_NAME_BYTES + 1];
	raft_term leader_term;
	bool is_leading;
	/* The last candidacy that this node knows of. */
	raft_term candidate_term;
	enum raft_reason candidate_reason;
};

void election_events_on_vote_request(struct node *n,
				     const struct raft_msg *msg);
void election_events_on_role(struct node *n, const struct raft_action *action);
/* This leader has begun a leadership transfer. */
void election_events_on_transfer(struct node *n, const char *why);

#endif
