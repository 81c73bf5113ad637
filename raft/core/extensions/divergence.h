/* SPDX-License-Identifier: Apache-2.0 */
/* divergence.h - committed entries that contradict each other. divergence.c has the rules. */
#ifndef RAFT_CORE_EXTENSIONS_DIVERGENCE_H
#define RAFT_CORE_EXTENSIONS_DIVERGENCE_H

#include "raft/core/raft.h"

struct divergence {
	bool is_certain; /* this node has diverged */
	raft_id suspect; /* 0: none */
	raft_term term;	 /* in which the suspect leads; 0: it has objected */
	uint64_t read_number; /* of this node's objection; 0: none was sent */
};

/* What the leader keeps for one member. */
struct divergence_peer {
	bool objects; /* to the leader's log (DV4) */
};

/* Look for a contradiction in a message. Return true if the message must not be
 * handled further. */
bool divergence_takes(struct raft *r, const struct raft_event *ev);
/* The same for a snapshot. */
bool divergence_refuses_snapshot(struct raft *r, const struct raft_event *ev);
/* Does m answer this node's objection? */
bool divergence_is_answer(const struct raft *r, const struct raft_msg *m);
void divergence_on_objection(struct raft *r, raft_id from); /* a member */
void divergence_on_new_leader(struct raft *r);

#endif
