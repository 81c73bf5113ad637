/* SPDX-License-Identifier: Apache-2.0 */
/* successor.h - chooses the voter to which a leader hands over, because its disk
 * is nearly full (kv/space.h) or because it is marked.
 *
 * While its leader is marked, an unmarked voter that can lead says so in its
 * keep-alives, and sends them more often. Only the voter itself knows whether it
 * would be elected, and whether it would have to hand over again.
 *
 *   SU1  A marked leader hands over only to an unmarked voter that keeps up and
 *        has just said that it can lead. So the leadership does not come back
 *        for a reason that was known.
 *   SU2  An attempt stops writes for up to an election timeout. After each one,
 *        the pause before the next attempt with that voter doubles, up to
 *        SUCCESSOR_PAUSE_MS_MAX. It ends when the voter has led, has a new
 *        session, or has said that it cannot lead, which explains the failure.
 *   SU3  A leader without space chooses a marked voter only if no unmarked one
 *        has space, keeps up and is due for an attempt.
 *
 * All functions need the lock of kv. */
#ifndef KV_LEADERSHIP_SUCCESSOR_H
#define KV_LEADERSHIP_SUCCESSOR_H

#include "raft/node/node_status.h"

struct kv;

enum {
	SUCCESSOR_REPORT_MS = 200, /* between two keep-alives of such a voter */
	SUCCESSOR_PAUSE_MS = 1000, /* after the first attempt */
	SUCCESSOR_PAUSE_MS_MAX = 32000,
};

/* The last attempt to hand over to a voter (SU2). */
struct successor_attempt {
	raft_id to; /* 0: the slot is free */
	uint64_t session;
	uint64_t at_ms;
	uint64_t pause_ms;
};

struct successor {
	/* This node is an unmarked voter and could take over from its leader,
	 * which is marked. */
	bool can_lead;
	/* They outlast a term, because a failed attempt may end it. */
	struct successor_attempt attempts[LIMIT_VOTERS];
};

/* Update can_lead. status is the node's current one. */
void successor_tick(struct kv *kv, const struct node_status *status,
		    uint64_t now_ms);
/* This node has learned of a new leader. */
void successor_on_leader(struct kv *kv, raft_id leader);

/* Return the voter to which this node must hand over now because it is marked,
 * and record the attempt. 0: there is none. */
raft_id successor_of_marked(struct kv *kv, const struct node_status *status,
			    uint64_t now_ms);
/* Return the voter that has applied most, of those that have free space and a
 * recent keep-alive (SU3). 0: there is none. */
raft_id successor_with_space(const struct kv *kv,
			     const struct node_status *status, uint64_t now_ms);
/* Record an attempt to hand over to the result of successor_with_space(). */
void successor_note_attempt(struct kv *kv, raft_id to, uint64_t now_ms);

#endif
