/* SPDX-License-Identifier: Apache-2.0 */
/* early_commit.h - a follower commits its own proposals. early_commit.c has the rules. */
#ifndef RAFT_CORE_EXTENSIONS_EARLY_COMMIT_H
#define RAFT_CORE_EXTENSIONS_EARLY_COMMIT_H

#include "raft/core/raft.h"

/* It is cleared whenever the role or the leader changes. */
struct early_commit {
	raft_index offered; /* leader: the highest offer that it has made */
	struct raft_offer offer; /* follower: the highest one of its leader */
};

/* What the leader keeps for one member. */
struct early_commit_peer {
	raft_index proposed; /* the end of the log after its newest proposal */
	struct raft_offer
		offer; /* the newest one over the present connection */
	bool takes_offers, has_slow_link; /* as in its last reply */
};

struct raft_progress;

/* Leader: the log now ends with proposals of this member. */
void early_commit_on_proposal(struct raft *r, raft_id origin);
/* Leader: p has accepted an append with this reply. */
void early_commit_on_reply(struct raft_progress *p, const struct raft_msg *m);
/* Leader: raise the offer to p if possible. Return whether it must be sent. */
bool early_commit_offer(struct raft *r, struct raft_progress *p);
/* Leader: the offer for an append to p that names this commit index. */
struct raft_offer early_commit_offer_to(const struct raft_progress *p,
					raft_index commit);
/* Leader: does p reach the commit index by its offer? */
bool early_commit_replaces_notice(const struct raft *r,
				  const struct raft_progress *p);
/* Follower: it has accepted m. */
void early_commit_on_append(struct raft *r, const struct raft_msg *m);
void early_commit_flush(struct raft *r); /* at the end of a step */

#endif
