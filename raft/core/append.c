/* SPDX-License-Identifier: Apache-2.0 */
/* append.c - the follower's side of replication (Raft paper, section 5.3).
 *
 * An append is accepted only if the log has the entry before the first one
 * sent. Entries that the log has already are kept, so an outdated, shorter
 * append removes nothing (tests/PITFALLS.md, 20). The log is truncated only
 * where the terms differ, and never below the commit index. A follower
 * acknowledges only what is durable, so the reply waits for the save of the
 * entries. Quotations are from figure 2 of the paper; step.c has its first rule,
 * which refuses an older term. */
#include "raft/core/raft_internal.h"

static bool are_plausible(const struct raft_msg *m,
			  const struct raft_change *changes, size_t count)
{
	raft_index last = m->pos.index;
	size_t i;

	for (i = 0; i < count; i++) {
		if (changes[i].index <= last || changes[i].index > m->last ||
		    !members_are_valid(&changes[i].members)) {
			return false;
		}
		last = changes[i].index;
	}
	return true;
}

/* Are the runs those of the entries (pos.index, last]? A peer may send
 * anything, so this is no CHECK. */
bool append_is_plausible(const struct raft_event *ev)
{
	const struct raft_msg *m = &ev->recv.msg;
	raft_term term = m->pos.term;
	raft_index last = m->pos.index;
	size_t i;

	if ((m->pos.index == 0) != (m->pos.term == 0)) {
		return false;
	}
	for (i = 0; i < ev->recv.run_count; i++) {
		const struct raft_run *run = &ev->recv.runs[i];

		if (run->last <= last || run->term < term || run->term == 0) {
			return false;
		}
		last = run->last;
		term = run->term;
	}
	return last == m->last && term <= m->term &&
	       last - m->pos.index <= LIMIT_MESSAGE_ENTRIES &&
	       are_plausible(m, ev->recv.changes, ev->recv.change_count);
}

static void reject(struct raft *r, const struct raft_msg *m)
{
	struct raft_msg reply = {
		.kind = RAFT_APPEND_REPLY,
		.to = m->from,
		.last = m->pos.index,
		.commit = r->applied,
		.round = voter_wait_is_learner(r, m) ? 0 : m->round,
		.repair = r->repair.number,
		.reject = true,
	};

	/* Skip all entries whose term is above the leader's (Raft paper,
	 * section 5.3). Committed entries agree with the leader's. */
	reply.pos.index = runs_agree(&r->runs, m->pos.index - 1, m->pos.term);
	if (reply.pos.index < r->commit) {
		reply.pos.index = r->commit;
	}
	reply.pos.term = runs_term(&r->runs, reply.pos.index);
	action_send(r, reply, 0);
}

/* message.h explains the fields of a reply. An append with new entries can get two: one at
 * once for its read round, and one when the entries are durable. */
static void accept(struct raft *r, const struct raft_msg *m, raft_index held)
{
	struct raft_msg reply = {
		.kind = RAFT_APPEND_REPLY,
		.to = m->from,
		.pos.index = smaller(held, r->saves.index),
		.last = held,
		.commit = r->applied,
		.round = m->round,
		.repair = r->repair.number,
		/* Reads would wait for an offer that this disk cannot save
		 * (early_commit.c, EC5). */
		.takes_offers = !save_stalled(r),
	};
	raft_seq after = save_covering(r, held);

	/* A heartbeat is answered at once with what is durable now. So is the
	 * first message of a read round, because reads wait for that. */
	if (m->last == m->pos.index || after == 0 ||
	    m->round > r->round_heard) {
		action_send(r, reply, 0);
		r->round_heard = m->round;
	}
	if (m->last == m->pos.index || after == 0) {
		return;
	}
	reply.pos.index = held;
	action_send(r, reply, after);
}

/* Accept the entries, but promise nothing that could count for a majority (voter_wait.h,
 * VW3). `last` still lets the leader send more. */
static void accept_as_learner(struct raft *r, const struct raft_msg *m,
			      raft_index held)
{
	raft_index acked = smaller(held, m->commit);
	struct raft_msg reply = {
		.kind = RAFT_APPEND_REPLY,
		.to = m->from,
		.last = held,
		.commit = r->applied,
		.repair = r->repair.number,
	};

	if (m->last == m->pos.index) { /* a heartbeat waits for no save */
		acked = smaller(acked, r->saves.index);
	}
	reply.pos.index = acked;
	action_send(r, reply, save_covering(r, acked));
}

static void take_changes(struct raft *r, const struct raft_event *ev,
			 raft_index first, raft_index last)
{
	size_t i;

	for (i = 0; i < ev->recv.change_count; i++) {
		const struct raft_change *change = &ev->recv.changes[i];

		if (change->index >= first && change->index <= last) {
			members_append(r, change->index, &change->members);
		}
	}
}

/* "If an existing entry conflicts with a new one, delete the existing entry and all that
 * follow it. Append any new entries not already in the log." The first such entry is at
 * `at`, in the message's run i. */
static void take(struct raft *r, const struct raft_event *ev, size_t i,
		 raft_index at)
{
	const struct raft_msg *m = &ev->recv.msg;
	bool truncates = at <= runs_last(&r->runs);
	raft_index last;

	if (truncates) {
		acked_index_before_truncation(r);
		runs_truncate(&r->runs, at - 1);
		save_truncate(r, at - 1);
		/* A configuration ends with its entry (pitfall 33). */
		members_truncate(r, at - 1);
	}
	/* If there is no space for a new run, a later append brings the
	 * rest. */
	for (; i < ev->recv.run_count; i++) {
		if (!runs_append(&r->runs, ev->recv.runs[i].term,
				 ev->recv.runs[i].last)) {
			break;
		}
	}
	last = runs_last(&r->runs);
	if (last >= at) {
		save_entries(r, at - 1, RAFT_FROM_MESSAGE);
	} else if (truncates) {
		save_entries(r, at - 1, RAFT_FROM_NOTHING);
	}
	take_changes(r, ev, at, last);
	for (; at <= last; at++) {
		sizes_append(&r->sizes, at,
			     ev->recv.sizes[at - m->pos.index - 1]);
	}
}

/* Make the log agree with the entries of the message, and set *held to the last
 * index that agrees. Return false and change nothing if the message contradicts
 * a committed entry (divergence.c) or configuration, or if its terms would fall. */
static bool merge(struct raft *r, const struct raft_event *ev, raft_index *held)
{
	const struct raft_msg *m = &ev->recv.msg;
	raft_index base = r->runs.base.index;
	raft_index at = m->pos.index;
	size_t i;

	for (i = 0; i < ev->recv.run_count; i++) {
		const struct raft_run *run = &ev->recv.runs[i];

		if (at < base) { /* compacted, so it agrees (pitfall 23) */
			at = smaller(base, run->last);
		}
		while (at < run->last &&
		       runs_term(&r->runs, at + 1) == run->term) {
			at++;
		}
		if (at == run->last) {
			continue;
		}
		if (at < r->commit || at < r->before.index ||
		    runs_term(&r->runs, at) > run->term) {
			return false;
		}
		take(r, ev, i, at + 1);
		*held = smaller(m->last, runs_last(&r->runs));
		return true;
	}
	*held = at < base ? base : at;
	return true;
}

static bool agrees(const struct raft *r, struct raft_pos pos)
{
	return pos.index < r->runs.base.index ||
	       (pos.index <= runs_last(&r->runs) &&
		runs_term(&r->runs, pos.index) == pos.term);
}

void append_on_append(struct raft *r, const struct raft_event *ev)
{
	const struct raft_msg *m = &ev->recv.msg;
	raft_index held;

	if (!append_is_plausible(ev) || r->role == RAFT_LEADER ||
	    (r->leader != 0 && r->leader != m->from)) {
		r->counters.messages_ignored++;
		return;
	}
	election_hear(r, r->hard.term, m->from);

	if (snapshot_is_loading(r)) {
		reject(r, m); /* nothing can be saved now */
		return;
	}
	/* "Reply false if log doesn't contain an entry at prevLogIndex whose term matches
	 * prevLogTerm." */
	if (!agrees(r, m->pos)) {
		if (m->pos.index <= r->commit) {
			/* No true leader contradicts a committed entry. */
			r->counters.messages_ignored++;
		} else {
			reject(r, m);
		}
		return;
	}
	if (!merge(r, ev, &held)) {
		r->counters.messages_ignored++;
		return;
	}
	/* "If leaderCommit > commitIndex, set commitIndex = min(leaderCommit, index of last
	 * new entry)." Later entries of this log may be another leader's (pitfall 18). */
	commit_advance(r, smaller(m->commit, held));
	commit_settle(r, m->settled);
	repair_on_append(r, m, held);
	voter_wait_on_append(r, m);
	if (voter_wait_is_learner(r, m)) {
		accept_as_learner(r, m, held);
		return;
	}
	early_commit_on_append(r, m);
	accept(r, m, held);
}
