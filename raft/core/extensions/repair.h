/* SPDX-License-Identifier: Apache-2.0 */
/* repair.h - a member that has lost its log. repair.c has the rules. */
#ifndef RAFT_CORE_EXTENSIONS_REPAIR_H
#define RAFT_CORE_EXTENSIONS_REPAIR_H

#include "raft/core/raft.h"

/* A repair, as the node under repair or its leader knows it. */
struct repair {
	uint64_t number; /* raft_boot.repair; 0: the node is not under repair */
	/* The node votes again once its log is durable up to here. 0: not known yet. */
	raft_index target;
};

struct raft_progress;

bool repair_is_on(const struct raft *r);
/* Follower: it has accepted m, and its log matches the leader's up to held. */
void repair_on_append(struct raft *r, const struct raft_msg *m,
		      raft_index held);
/* Leader: p has replied with this number of a repair. */
void repair_heard(struct raft *r, struct raft_progress *p, uint64_t repair);

#endif
