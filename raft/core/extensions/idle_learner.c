/* SPDX-License-Identifier: Apache-2.0 */
/* idle_learner.c - the leader sends to an idle learner in batches.
 *
 * No commit waits for such a learner, but each append and its reply cost the leader as
 * much as those of a voter. So entries and commits are collected for learner_batch_ms,
 * or until a heartbeat is sent anyway.
 *
 * A learner is idle unless it has lately proposed, asked for a read index or renewed a
 * read lease (commit_notice_hurry()). That time is longer than a lease, so the holder
 * of one is never idle. All of this only delays messages, which Raft tolerates. */
#include "raft/core/raft_internal.h"

/* A leader that has removed itself could not send its last configuration later. */
static bool is_idle(const struct raft *r, const struct raft_progress *p)
{
	return r->config.learner_batch_ms != 0 && !p->voter && !p->outgoing &&
	       r->now >= p->notice.active_until &&
	       p->state == PROGRESS_REPLICATE && p->next > r->runs.base.index &&
	       p->told >= r->members_index;
}

static bool lacks_entries(const struct raft *r, const struct raft_progress *p)
{
	return p->next <= runs_last(&r->runs);
}

bool idle_learner_waits(struct raft *r, struct raft_progress *p,
			raft_index commit)
{
	bool lacks_commit = p->told < commit;

	if (!is_idle(r, p) || (!lacks_commit && !lacks_entries(r, p))) {
		p->idle.batch_due = 0;
		return false;
	}
	if (p->idle.batch_due == 0) {
		p->idle.batch_due = r->now + r->config.learner_batch_ms;
	}
	if (r->now < p->idle.batch_due && !p->wanted) {
		p->notice.due = 0;
		return true;
	}
	p->wanted = p->wanted || lacks_commit;
	return false;
}

/* A batch stays due until all of it is sent, so a learner catches up at full speed. */
void idle_learner_on_sent(const struct raft *r, struct raft_progress *p)
{
	if (!lacks_entries(r, p)) {
		p->idle.batch_due = 0;
	}
}

/* The rest of a batch that is overdue waits for a reply, and not for the clock. */
raft_ms idle_learner_deadline(const struct raft *r)
{
	raft_ms due = RAFT_NEVER;

	for (uint32_t i = 0; r->role == RAFT_LEADER && i < r->peer_count; i++) {
		if (r->peer[i].idle.batch_due > r->now) {
			due = smaller(due, r->peer[i].idle.batch_due);
		}
	}
	return due;
}
