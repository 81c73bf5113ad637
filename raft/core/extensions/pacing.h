/* SPDX-License-Identifier: Apache-2.0 */
/* pacing.h - keeps a leader in office while its entries crawl over a slow link.
 *
 * Entries can take longer than an election timeout to arrive. A heartbeat behind them would
 * come too late, so the leader sends it ahead of them. Check-quorum, read rounds and the
 * leader lease stay correct, because each answer still acknowledges a round that the peer
 * has received. The amount in flight is limited to what the link carries (flight.h).
 *
 * After a lost packet, a heartbeat or its reply can still wait long behind data. While that
 * data arrives, there is a grace period: the leader does not resign, and the follower does
 * not stand. Data confirms no round and binds no vote, so no lease depends on it. */
#ifndef RAFT_CORE_EXTENSIONS_PACING_H
#define RAFT_CORE_EXTENSIONS_PACING_H

#include "raft/core/extensions/flight.h"
#include "raft/core/raft.h"

/* What the leader keeps for one member. */
struct pacing_peer {
	/* How much may be in flight. The mark is an empty append behind the
	 * entries. It is answered once the member has mark_index. */
	struct flight flight;
	raft_index mark_index;
	raft_ms mark_due;     /* send another mark then: this one may be lost */
	bool gets_references; /* as in its last reply */
	raft_ms data_arrived; /* 0: never */
};

struct raft_progress;

/* How many bytes may be in flight to p. A single message may be larger. */
uint64_t pacing_bound(const struct raft *r, const struct raft_progress *p);
/* The largest payload of one message under that bound. A single entry may be larger. */
uint64_t pacing_message_bytes(const struct raft *r,
			      const struct raft_progress *p, uint64_t bound);
/* Must a probe without entries be sent first? That is so if the entries take long to send,
 * because the member may refuse them. */
bool pacing_probes_first(const struct raft *r, const struct raft_progress *p,
			 uint64_t bytes);
/* Learn from a reply how fast the link is. is_first: it is the first reply of p to its read
 * round. */
void pacing_on_reply(struct raft *r, struct raft_progress *p,
		     const struct raft_msg *m, bool is_first);

/* Would a heartbeat wait for long behind the entries in flight? */
bool pacing_is_long(const struct raft *r, const struct raft_progress *p);
/* If so, call this in its place. is_wanted: p must hear from the leader now. */
void pacing_send_empty(struct raft *r, struct raft_progress *p, bool is_wanted);
/* The highest commit index that a heartbeat can tell p now. */
raft_index pacing_usable_commit(const struct raft *r,
				const struct raft_progress *p);

/* Data from peer has arrived, behind which its messages may wait. */
void pacing_on_data_arrived(struct raft *r, raft_id peer, raft_ms when);
/* When p was last heard for check-quorum, with the grace period. */
raft_ms pacing_heard(const struct raft_progress *p);

#endif
