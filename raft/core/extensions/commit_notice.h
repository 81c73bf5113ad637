/* SPDX-License-Identifier: Apache-2.0 */
/* commit_notice.h - when the leader tells a member of a commit. commit_notice.c has the rules. */
#ifndef RAFT_CORE_EXTENSIONS_COMMIT_NOTICE_H
#define RAFT_CORE_EXTENSIONS_COMMIT_NOTICE_H

#include "raft/core/raft.h"

struct commit_notice {
	uint64_t slow_saves; /* so many in a row took at least slow_save_ms */
};

/* What the leader keeps for one member. */
struct commit_notice_peer {
	raft_ms due; /* 0: no notice is held back */
	raft_ms active_until;
};

struct raft_progress;

/* A save that began at `since` is durable. */
void commit_notice_on_saved(struct raft *r, raft_ms since);
/* The member has proposed or read. */
void commit_notice_hurry(struct raft *r, raft_id id);
/* Must p be told of this commit index in this step? */
bool commit_notice_is_due(struct raft *r, struct raft_progress *p,
			  raft_index commit);
/* Return the commit index for an append to p that is sent now. */
raft_index commit_notice_take(const struct raft *r, struct raft_progress *p);
raft_ms commit_notice_deadline(const struct raft *r);

#endif
