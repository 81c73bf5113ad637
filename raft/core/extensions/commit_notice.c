/* SPDX-License-Identifier: Apache-2.0 */
/* commit_notice.c - when the leader tells a member of a new commit index.
 *
 * A message only for that, and its reply, double the messages of a write. A
 * member that has lately proposed or read probably waits for the commit, so it
 * is told at once. The others learn it from the first append in the last
 * millisecond of notice_ms, or else at the end of that time. So they also apply
 * a stream of writes in batches. A member that was offered the index needs no
 * notice (early_commit.c).
 *
 * While the leader's saves are slow, appends are too rare to meet that millisecond,
 * and there is little to batch. So each append then carries the commit index.
 *
 * A linearizable read waits for a read index, and the request for one brings
 * the notice. Whatever only follows the applied state, such as a local read or
 * a memory map, sees a change up to notice_ms later. */
#include "raft/core/raft_internal.h"

/* Fewer slow saves in a row also occur on a fast disk, in a burst of work. */
enum { SLOW_SAVES = 16 };

void commit_notice_on_saved(struct raft *r, raft_ms since)
{
	bool is_slow = r->now >= since + r->config.slow_save_ms;

	r->commit_notice.slow_saves =
		is_slow ? r->commit_notice.slow_saves + 1 : 0;
}

void commit_notice_hurry(struct raft *r, raft_id id)
{
	struct raft_progress *p = members_find(r, id);

	if (p != nullptr) {
		p->notice.active_until = r->now + r->config.election_ms;
	}
}

bool commit_notice_is_due(struct raft *r, struct raft_progress *p,
			  raft_index commit)
{
	if (p->state != PROGRESS_REPLICATE || p->told >= commit ||
	    early_commit_replaces_notice(r, p)) {
		p->notice.due = 0;
		return false;
	}
	if (p->notice.due == 0) {
		p->notice.due = r->now + r->config.notice_ms;
	}
	/* A leader that has removed itself cannot send the notice later. */
	return r->now >= p->notice.due || r->now < p->notice.active_until ||
	       p->told < r->members_index;
}

raft_index commit_notice_take(const struct raft *r, struct raft_progress *p)
{
	if (!p->wanted && r->commit_notice.slow_saves < SLOW_SAVES &&
	    r->now + 1 < p->notice.due) {
		return p->told;
	}
	p->notice.due = 0;
	return r->commit;
}

raft_ms commit_notice_deadline(const struct raft *r)
{
	raft_ms due = RAFT_NEVER;

	for (uint32_t i = 0; r->role == RAFT_LEADER && i < r->peer_count; i++) {
		if (r->peer[i].notice.due != 0 && r->peer[i].notice.due < due) {
			due = r->peer[i].notice.due;
		}
	}
	return due;
}
