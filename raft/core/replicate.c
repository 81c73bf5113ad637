/* SPDX-License-Identifier: Apache-2.0 */
/* replicate.c - the leader's side of replication (Raft paper, section 5.3; Raft
 * thesis, section 10.2.1). append.c is the follower's side. Quotations are from
 * figure 2 of the paper. "Pitfall 16" means number 16 in tests/PITFALLS.md.
 *
 *   replicate_propose()   appends a client's command to the leader's log
 *   replicate_flush()     sends AppendEntries, at the end of each step
 *   replicate_on_reply()  updates nextIndex and matchIndex (progress.h), and lets
 *                         commit.c count the replicas
 *
 * Each peer gets as many entries as its window has space for. A peer that gets none
 * gets an empty append if it must hear something: a heartbeat, a read round, a new
 * commit index, an offer, or the first message over a new connection. The leader sends
 * entries without waiting for its own disk, which counts like that of any other voter.
 *
 * Three extensions decide only when and how much is sent: commit_notice.c,
 * idle_learner.c and pacing.h. early_commit.c adds the offers. */
#include "raft/core/raft_internal.h"

/* --- Appending to the leader's log ---------------------------------------- */

static int append_own(struct raft *r, const uint32_t *sizes, size_t count,
		      enum raft_source source)
{
	raft_index last = runs_last(&r->runs);
	size_t i;

	if (!runs_append(&r->runs, r->hard.term, last + count)) {
		return STATUS_FULL;
	}
	for (i = 0; i < count; i++) {
		sizes_append(&r->sizes, last + i + 1, sizes[i]);
	}
	save_entries(r, last, source);
	return 0;
}

/* Append the no-op of a new leader. Once it is committed, all earlier entries
 * are, too (Raft paper, section 5.4.2), and reads can be answered (pitfall
 * 55). */
void replicate_noop(struct raft *r)
{
	static const uint32_t size = 0;
	int rc = append_own(r, &size, 1, RAFT_FROM_NOOP);

	CHECK(rc == 0); /* a node without space does not stand for election */
	r->noop = runs_last(&r->runs);
	/* The count of an earlier term could include entries that are committed or gone
	 * by now, and refuse proposals for ever (pitfall 28). */
	r->uncommitted = sizes_sum(&r->sizes, r->commit, r->noop);
}

static bool has_space(const struct raft *r, uint64_t bytes, size_t count)
{
	uint64_t entries = runs_last(&r->runs) - r->commit;

	/* The sizes of all uncommitted entries must stay known. */
	if (entries + count > SIZES_MAX) {
		return false;
	}
	return r->uncommitted == 0 ||
	       r->uncommitted + bytes <= r->config.uncommitted_bytes;
}

static int take(struct raft *r, const uint32_t *sizes, size_t count,
		uint64_t bytes, enum raft_source source)
{
	int rc;

	if (!has_space(r, bytes, count)) {
		return STATUS_FULL;
	}
	rc = append_own(r, sizes, count, source);
	if (rc == 0) {
		r->uncommitted += bytes;
	}
	return rc;
}

/* "If command received from client: append entry to local log." The driver passes it to its
 * client once it is committed (node/deliver.c), and that client applies it and responds. */
int replicate_propose(struct raft *r, const uint32_t *sizes, size_t count)
{
	uint64_t bytes = 0;
	size_t i;
	int rc = STATUS_NOT_LEADER;

	CHECK(count > 0);
	for (i = 0; i < count; i++) {
		CHECK(sizes[i] <= LIMIT_ENTRY_BYTES);
		bytes += sizes[i];
	}
	if (r->role == RAFT_LEADER) {
		rc = transfer_refuses_proposals(r)
			     ? STATUS_PENDING
			     : take(r, sizes, count, bytes, RAFT_FROM_PROPOSAL);
	}
	if (rc != 0) {
		r->counters.proposals_refused++;
	}
	return rc;
}

int replicate_change(struct raft *r, uint32_t size)
{
	CHECK(size <= LIMIT_ENTRY_BYTES);
	return take(r, &size, 1, size, RAFT_FROM_CHANGE);
}

/* --- AppendEntries: the sender -------------------------------------------- */

/* Send the entries (before, last]. */
static void send_append(struct raft *r, struct raft_progress *p,
			raft_index before, raft_index last, bool ahead)
{
	raft_index commit = commit_notice_take(r, p);
	struct raft_msg m = {
		.kind = RAFT_APPEND,
		.to = p->id,
		.pos.index = before, /* prevLogIndex and prevLogTerm */
		.pos.term = before == 0 ? 0 : runs_term(&r->runs, before),
		.last = last,
		.commit = commit, /* leaderCommit */
		.settled = smaller(r->settled, commit),
		.offer = early_commit_offer_to(p, commit),
		.round = r->reads.round,
		.repair = p->repair.number,
		.repair_target = p->repair.target,
		.term_start = p->state != PROGRESS_REPLICATE ? r->noop : 0,
		.ahead = ahead,
	};

	/* The term of a compacted entry is unknown, and must not be sent as 0
	 * (pitfall 24). */
	CHECK(before >= r->runs.base.index || before == 0);
	action_send(r, m, 0);
	r->counters.appends_sent++;
	p->wanted = false;
	p->told = commit;
}

/* Return the last entry of a message that begins at next and has at most `most`
 * bytes, and set *bytes to its size. */
static raft_index pack(const struct raft *r, raft_index next, uint64_t most,
		       uint64_t *bytes)
{
	raft_index last = next;

	*bytes = sizes_at(&r->sizes, next);
	while (last < runs_last(&r->runs) &&
	       last - next + 1 < r->config.message_entries) {
		uint64_t more = sizes_at(&r->sizes, last + 1);

		if (*bytes + more > most) {
			break;
		}
		*bytes += more;
		last++;
	}
	return last;
}

/* "If last log index >= nextIndex for a follower: send AppendEntries RPC with log entries
 * starting at nextIndex." Once the logs are known to agree, the leader does not wait for
 * each reply. */
static void send_entries(struct raft *r, struct raft_progress *p)
{
	uint64_t bound = pacing_bound(r, p);
	uint64_t flight = p->window.bytes;
	unsigned int burst;

	for (burst = 0; burst < BURST_MAX; burst++) {
		raft_index before = p->next - 1;
		raft_index last;
		uint64_t bytes;

		if (p->next > runs_last(&r->runs)) {
			return;
		}
		last = pack(r, p->next, pacing_message_bytes(r, p, bound),
			    &bytes);
		if (!progress_ready(p, &r->config, bytes) ||
		    (flight > 0 && flight + bytes > bound)) {
			return;
		}
		if (pacing_probes_first(r, p, bytes)) {
			progress_sent(p, before, 0);
			p->wanted = true;
			return;
		}
		flight += bytes;
		progress_sent(p, last, bytes);
		send_append(r, p, before, last, false);
	}
}

void replicate_send_empty(struct raft *r, struct raft_progress *p,
			  raft_index at, bool ahead)
{
	send_append(r, p, at, at, ahead);
}

/* A heartbeat follows the last entry sent. So the reply shows whether entries are missing,
 * and the commit index can cover all of them. */
void replicate_send_heartbeat(struct raft *r, struct raft_progress *p)
{
	raft_index base = r->runs.base.index;
	raft_index at = p->next <= base ? base : p->next - 1;

	send_append(r, p, at, at, false);
}

static void flush_peer(struct raft *r, struct raft_progress *p)
{
	raft_index base = r->runs.base.index;
	raft_index commit = pacing_usable_commit(r, p);
	bool wanted;

	if (idle_learner_waits(r, p, commit)) {
		return;
	}
	if (commit_notice_is_due(r, p, commit)) {
		p->wanted = true;
	}
	/* The log no longer has the entry at nextIndex (Raft paper, section 7). */
	if (p->next <= base && p->state != PROGRESS_SNAPSHOT) {
		progress_snapshot(p);
	}
	if (p->state == PROGRESS_SNAPSHOT) {
		snapshot_offer(r, p);
	}
	/* Entries satisfy p->wanted, but not if they take long to arrive. */
	wanted = p->wanted;
	send_entries(r, p);
	idle_learner_on_sent(r, p);
	if (early_commit_offer(r, p)) {
		wanted = p->wanted = true;
	}
	if (pacing_is_long(r, p)) {
		pacing_send_empty(r, p, wanted);
	} else if (p->wanted) {
		replicate_send_heartbeat(r, p);
	}
}

void replicate_flush(struct raft *r)
{
	uint32_t i;

	if (r->role != RAFT_LEADER) {
		return;
	}
	for (i = 0; i < r->peer_count; i++) {
		if (!members_is_self(r, &r->peer[i])) {
			flush_peer(r, &r->peer[i]);
		}
	}
}

/* Heartbeats "repeat during idle periods to prevent election timeouts". Each one begins a
 * read round, so read_index.c calls this when heartbeat_due has come. */
void replicate_to_all(struct raft *r)
{
	uint32_t i;

	for (i = 0; i < r->peer_count; i++) {
		r->peer[i].wanted = true;
	}
	r->heartbeat_due = r->now + r->config.heartbeat_ms;
}

/* --- AppendEntries: the replies ------------------------------------------- */

/* No correct member names a round or an entry that this leader has not sent. */
static bool is_plausible(const struct raft *r, const struct raft_msg *m)
{
	return m->round <= r->reads.round &&
	       (m->reject ||
		(m->pos.index <= m->last && m->last <= runs_last(&r->runs)));
}

/* What any reply tells, whether it accepts or refuses. */
static void hear(struct raft *r, struct raft_progress *p,
		 const struct raft_msg *m)
{
	bool is_first = m->round > p->round;

	/* A member that confirms no round still waits for its voters, and must not keep this
	 * leader in office (voter_wait.h, VW3). */
	if (m->round != 0) {
		p->heard = r->now;
	}
	p->replied = r->now;
	if (m->commit > p->applied && m->commit <= r->commit) {
		p->applied = m->commit;
	}
	read_acknowledged(r, p, m->round);
	pacing_on_reply(r, p, m, is_first);
	repair_heard(r, p, m->repair);
}

/* "If successful: update nextIndex and matchIndex for follower." */
static void on_success(struct raft *r, struct raft_progress *p,
		       const struct raft_msg *m)
{
	raft_index match = p->match;

	early_commit_on_reply(p, m);
	progress_accept(p, m->pos.index, m->last);
	if (p->match > match) {
		commit_count(r);
	}
}

/* "If AppendEntries fails because of log inconsistency: decrement nextIndex and retry."
 * The member's hint lets the leader skip whole terms. It proves no agreement, so it never
 * raises matchIndex (pitfall 16). */
static void on_failure(struct raft *r, struct raft_progress *p,
		       const struct raft_msg *m)
{
	raft_index agree = runs_agree(&r->runs, m->pos.index, m->pos.term);

	if (progress_reject(p, m->last, agree)) {
		r->counters.appends_rejected++;
	}
}

void replicate_on_reply(struct raft *r, const struct raft_msg *m)
{
	struct raft_progress *p = members_find(r, m->from);

	if (r->role != RAFT_LEADER || !is_plausible(r, m)) {
		r->counters.messages_ignored++;
		return;
	}
	hear(r, p, m);
	if (m->reject) {
		on_failure(r, p, m);
	} else {
		on_success(r, p, m);
	}
}

/* The messages in flight are lost with their connection, so the member is probed again. */
void replicate_on_link(struct raft *r, raft_id peer, bool up)
{
	struct raft_progress *p = members_find(r, peer);

	if (p == nullptr || peer == r->config.self) {
		return;
	}
	if (!up) {
		transfer_on_lost(r, peer);
	}
	progress_reset(p, runs_last(&r->runs));
	/* Send something even if there are no new entries. Otherwise an idle leader would
	 * go on probing without ever getting a reply (pitfall 29). */
	p->wanted = up;
	p->send_due = r->now;
}
