/* SPDX-License-Identifier: Apache-2.0 */
/* idle_learner.h - batches for idle learners. idle_learner.c has the rules. */
#ifndef RAFT_CORE_EXTENSIONS_IDLE_LEARNER_H
#define RAFT_CORE_EXTENSIONS_IDLE_LEARNER_H

#include "raft/core/raft.h"

/* What the leader keeps for one member. */
struct idle_learner_peer {
	raft_ms batch_due; /* 0: nothing is held back */
};

struct raft_progress;

/* Does p get nothing in this step? commit is the index that it could be told. */
bool idle_learner_waits(struct raft *r, struct raft_progress *p,
			raft_index commit);
/* p has got the entries that its window has space for. */
void idle_learner_on_sent(const struct raft *r, struct raft_progress *p);
raft_ms idle_learner_deadline(const struct raft *r);

#endif
