/* SPDX-License-Identifier: Apache-2.0 */
/* divergence.c - two nodes have committed different entries at one index
 * (tests/PITFALLS.md, 78).
 *
 * Raft rules that out (Raft paper, section 5.4.3) unless a voter forgets what
 * it has acknowledged, and acked_index.h cannot always make up for that. Then
 * there are two histories, each with acknowledged writes. The one that a
 * majority follows goes on. A node with the other one has diverged: it keeps
 * its log and its state, and takes part in nothing any more.
 *
 *   DV1  Only committed entries are compared, those of this node with those
 *        that a leader calls committed. They agree in a correct cluster,
 *        whatever the terms of the two nodes are and however late a message is.
 *        So the comparison raises no false alarm.
 *   DV2  A leader that contradicts this node is its suspect. The node does not
 *        follow it, adopt its term, tell it a newer term or vote for it. That
 *        lasts until the node finds a leader. Only a node that may be restored still
 *        goes to the term of the suspect's greeting (voter_wait.h, VW2).
 *   DV3  A contradiction does not say which of the two is in the minority. So a
 *        node without a leader objects: it asks its suspect for a read index,
 *        in the suspect's term. A leader of any release grants that only when a
 *        majority has accepted its log and still follows it. Then this node has
 *        diverged.
 *   DV4  A leader has diverged when so many voters have objected that the
 *        others are no majority. It was elected because its last term was the
 *        higher one.
 *
 * These messages show a contradiction:
 *   - An append, by the terms of its entries and of the one before them. Terms
 *     only rise, so even an entry beyond either end of this log can show it.
 *   - An append to a member whose log is not known to agree, by where the
 *     leader's term begins. The leader knows that even if it has cut its log.
 *   - The same append, if the entry before it has the right term but is another
 *     entry (raft_event.recv.is_other_entry): a term has had two leaders.
 *   - A read index, which is always an entry of the leader's term.
 *   - A snapshot, by its last entry.
 *   - Any snapshot for a restored node that has led a history of its own
 *     (raft_event.snap_received.is_other_history). This alone is a guess, made
 *     because the snapshot would delete acknowledged writes.
 *
 * These cases are not covered:
 *   - The leader has cut its log beyond this node's commit index, its own term
 *     began after that index, and its log begins in a term that is not below
 *     that of this node's last committed entry. The node then cannot be told
 *     from one that is merely behind, and loads a snapshot.
 *   - The contradiction lies above the commit index that this node knows. Those
 *     entries are truncated like any others.
 *   - A term has had two leaders, and either node has cut the entry that would
 *     be compared. */
#include "raft/core/raft_internal.h"

/* --- Evidence (DV1) ------------------------------------------------------- */

/* The leader has committed up to `index`. Its entry there has `term`, or an
 * earlier one unless is_exact. */
static bool contradicts(const struct raft *r, raft_index index, raft_term term,
			bool is_exact)
{
	raft_term own;

	if (index < r->runs.base.index) {
		return is_exact && term > r->runs.base.term;
	}
	own = runs_term(&r->runs, smaller(index, r->commit));
	return term < own || (is_exact && index <= r->commit && term > own);
}

static raft_term term_in_append(const struct raft_event *ev, raft_index index)
{
	size_t i = 0;

	if (index <= ev->recv.msg.pos.index) {
		return ev->recv.msg.pos.term;
	}
	while (ev->recv.runs[i].last < index) {
		i++;
	}
	return ev->recv.runs[i].term;
}

/* Logs that agree at an index agree before it, so only the highest index that
 * both nodes have committed is compared. */
static bool append_contradicts(const struct raft *r,
			       const struct raft_event *ev)
{
	const struct raft_msg *m = &ev->recv.msg;
	raft_index index = smaller(smaller(m->commit, m->last), r->commit);

	if (m->term_start != 0 && m->term_start <= m->commit &&
	    contradicts(r, m->term_start, m->term, true)) {
		return true;
	}
	return ev->recv.is_other_entry ||
	       contradicts(r, index, term_in_append(ev, index),
			   index >= m->pos.index);
}

static bool message_contradicts(const struct raft *r,
				const struct raft_event *ev)
{
	const struct raft_msg *m = &ev->recv.msg;

	switch (m->kind) {
	case RAFT_APPEND:
		return append_is_plausible(ev) && append_contradicts(r, ev);
	case RAFT_READ_REPLY:
		return !m->reject &&
		       contradicts(r, m->pos.index, m->term, true);
	default:
		return false;
	}
}

/* --- Which node has diverged? --------------------------------------------- */

static void diverge(struct raft *r)
{
	r->divergence.is_certain = true;
	election_follow(r, r->hard.term, 0, RAFT_BECAUSE_DIVERGED);
}

static bool is_suspect(const struct raft *r, raft_id id, raft_term term)
{
	return id == r->divergence.suspect && term == r->divergence.term;
}

static void suspect(struct raft *r, raft_id id, raft_term term)
{
	if (r->leader == id) {
		election_follow(r, r->hard.term, 0, RAFT_BECAUSE_CONTRADICTED);
	}
	r->divergence = (struct divergence){.suspect = id, .term = term};
}

/* DV3. Each append of the suspect repeats the request, which may be lost. */
static void object(struct raft *r)
{
	struct divergence *d = &r->divergence;
	struct raft_msg m = {
		.kind = RAFT_READ,
		.to = d->suspect,
		.term = d->term,
		.reject = true,
	};

	if (d->read_number == 0) {
		d->read_number = ++r->reads.number;
	}
	m.round = d->read_number;
	action_send(r, m, 0);
}

static uint64_t may_accept(const struct raft *, const struct raft_progress *p)
{
	return !p->divergence.objects;
}

void divergence_on_objection(struct raft *r, raft_id from)
{
	if (r->role != RAFT_LEADER) {
		return;
	}
	members_find(r, from)->divergence.objects = true;
	r->divergence = (struct divergence){.suspect = from};
	if (members_agree(r, may_accept) == 0) {
		diverge(r); /* the rest is no majority (DV4) */
	}
}

/* --- Events --------------------------------------------------------------- */

bool divergence_is_answer(const struct raft *r, const struct raft_msg *m)
{
	return m->kind == RAFT_READ_REPLY && is_suspect(r, m->from, m->term) &&
	       r->divergence.read_number != 0 &&
	       m->round == r->divergence.read_number;
}

bool divergence_takes(struct raft *r, const struct raft_event *ev)
{
	const struct raft_msg *m = &ev->recv.msg;

	if (r->divergence.is_certain) {
		return true;
	}
	if (snapshot_is_loading(r)) {
		return false; /* the log is given up already */
	}
	if (!is_suspect(r, m->from, m->term)) {
		if (!message_contradicts(r, ev)) {
			return false;
		}
		suspect(r, m->from, m->term);
	}
	if (r->leader == 0 && m->kind == RAFT_APPEND) {
		object(r);
	}
	if (r->leader == 0 && divergence_is_answer(r, m) && !m->reject) {
		diverge(r); /* a majority follows the other log (DV3) */
	}
	return m->kind == RAFT_APPEND || m->kind == RAFT_READ_REPLY;
}

bool divergence_refuses_snapshot(struct raft *r, const struct raft_event *ev)
{
	raft_id from = ev->snap_received.from;
	raft_term term = ev->snap_received.term;
	struct raft_pos pos = ev->snap_received.pos;

	if (r->divergence.is_certain || is_suspect(r, from, term)) {
		return true;
	}
	if (!ev->snap_received.is_other_history &&
	    !contradicts(r, pos.index, pos.term, true)) {
		return false;
	}
	suspect(r, from, term);
	return true;
}

void divergence_on_new_leader(struct raft *r)
{
	CHECK(!r->divergence.is_certain);
	r->divergence = (struct divergence){};
}
