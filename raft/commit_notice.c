/* SPDX-License-Identifier: Apache-2.0 */
/* commit_notice.c - when the leader sends a message only to tell a member of a
 * new commit index.
 *
 * Such a notice and its reply double the messages of a write. A member that has
 * lately proposed or read probably waits for the commit, so it is told at once.
 * The others learn it from the next append, or after notice_ms. No read
 * becomes stale by that: it waits for a read index, and the request for one
 * brings the notice. */
#include "raft/raft_internal.h"

void commit_notice_hurry(struct raft *r, raft_id id)
{
	struct progress *p = members_find(r, id);

	if (p != NULL) {
		p->active_until = r->now + r->config.election_ms;
	}
}

bool commit_notice_is_due(struct raft *r, struct progress *p, raft_index commit)
{
	if (p->state != PROGRESS_REPLICATE || p->told >= commit) {
		p->notice_due = 0;
		return false;
	}
	if (p->notice_due == 0) {
		p->notice_due = r->now + r->config.notice_ms;
	}
	/* A leader that has removed itself cannot send the notice later. */
	return r->now >= p->notice_due || r->now < p->active_until ||
	       p->told < r->members_index;
}

raft_ms commit_notice_deadline(const struct raft *r)
{
	raft_ms due = RAFT_NEVER;

	for (uint32_t i = 0; r->role == RAFT_LEADER && i < r->peer_count; i++) {
		if (r->peer[i].notice_due != 0 && r->peer[i].notice_due < due) {
			due = r->peer[i].notice_due;
		}
	}
	return due;
}
