/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/raft_invariants.h"

#include <string.h>

#include "tests/lib/models/raft_properties.h"
#include "tests/sim/durable_log.h"
#include "tests/sim/entry_record.h"
#include "tests/sim/oracle.h"
#include "tests/sim/read_tickets.h"
#include "tests/sim/vote_record.h"

struct member {
	struct durable_log log;
	struct durable_log wiped_log; /* of its previous incarnation */
	bool is_damaged; /* has corruption that no boot has read yet */
	/* The life in which the corruption occurred. Its boot may have read the
	 * data earlier. */
	unsigned damaged_life;
	bool is_repairing; /* it has lost data and not regained it yet */
	/* Where its log ended before an old disk was restored. The index is 0
	 * if none was restored, or if the node has caught up. */
	struct raft_pos restored_end;
	bool is_restored; /* it has not booted from that disk yet */
	bool is_alive;	  /* status is of this life */
	struct raft_status status;
	/* The entry of the first configuration in which it was seen since it
	 * last joined. The index is 0 if it is in no configuration. */
	struct raft_pos member_since;
	/* Entries up to this index may be settled without this member. Their
	 * leader had a configuration without it, which may have been lost
	 * since. */
	raft_index settled_without;
	struct read_tickets tickets;
};

static struct {
	struct member member[SIM_NODES_MAX];
	struct cluster_record record;
	struct raft_change committed_change; /* the newest that is committed */
} cluster;

void invariants_begin(void)
{
	memset(&cluster, 0, sizeof cluster);
	votes_reset();
	entries_reset();
}

raft_index invariants_committed(void)
{
	return cluster.record.committed;
}

raft_term invariants_term(raft_index index)
{
	return record_term(&cluster.record, index);
}

const struct raft_status *invariants_status(int node)
{
	return cluster.member[node].is_alive ? &cluster.member[node].status
					     : nullptr;
}

raft_index invariants_durable_commit(int node)
{
	return cluster.member[node].log.commit;
}

/* The node whose disk belongs to this incarnation; -1: none (any more). */
static int node_of(raft_id id)
{
	for (int i = 0; i < (int)sim_nodes(); i++) {
		if (cluster.member[i].log.id == id) {
			return i;
		}
	}
	return -1;
}

/* --- Entries -------------------------------------------------------------- */

static void note_save(int node, const struct raft *core,
		      const struct raft_action *action)
{
	struct member *m = &cluster.member[node];
	raft_term before = raft_term_at(core, action->save.keep);

	if (action->save.keep < m->status.commit) {
		sim_fail("RP5 %s cuts its log after %lu, below its commit "
			 "index %lu",
			 sim_name(node), (unsigned long)action->save.keep,
			 (unsigned long)m->status.commit);
	}
	for (raft_index i = action->save.keep + 1; i <= action->save.last;
	     i++) {
		raft_term term = raft_term_at(core, i);

		entries_add(node, i, term, before);
		before = term;
	}
	durable_log_save(&m->log, core, action);
}

/* --- Committing ----------------------------------------------------------- */

struct entry {
	raft_index index;
	raft_term term;
};

static bool has_durably(const void *context, raft_id voter)
{
	const struct entry *e = context;
	int at = node_of(voter);

	for (size_t i = 0; i < sim_nodes(); i++) {
		const struct durable_log *wiped = &cluster.member[i].wiped_log;

		if (wiped->id == voter) {
			return durable_log_has(wiped, e->index, e->term);
		}
	}
	return at >= 0 &&
	       (cluster.member[at].is_repairing ||
		durable_log_has(&cluster.member[at].log, e->index, e->term));
}

/* RP6. A node under repair counts as one that has the entry. So does a wiped
 * one that had it: no leader can know of that loss, and the node never votes again. */
static void check_durable(int node, const struct raft *core,
			  const struct raft_members *members, raft_index index)
{
	const struct entry e = {index, raft_term_at(core, index)};
	uint32_t yes, of;

	if (!has_majority(members, has_durably, &e, &yes, &of)) {
		sim_fail("RP6 %s committed entry %lu of term %lu, durable on "
			 "%u of %u voters",
			 sim_name(node), (unsigned long)index,
			 (unsigned long)e.term, yes, of);
	}
}

/* RP9: a follower has committed what no node had committed yet. */
static void check_early_commit(int node, const struct raft *core,
			       const struct raft_status *s)
{
	const struct raft_change *change = &cluster.committed_change;
	const char *broken = nullptr;

	if (raft_term_at(core, s->commit) != s->term) {
		broken = "it is of an earlier term";
	} else if (s->saved < s->commit) {
		broken = "it has not saved it";
	} else if (change->members.outgoing_count > 0) {
		broken = "the configuration is joint";
	} else if (s->members_committed && s->members_index > change->index) {
		broken = "that commits a configuration";
	}
	if (broken != nullptr) {
		sim_fail("RP9 %s commits entry %lu before its leader, but %s",
			 sim_name(node), (unsigned long)s->commit, broken);
	}
	check_durable(node, core, &change->members, s->commit);
	mark_hit(MARK_EARLY_COMMITS);
}

/* RP8: entries beyond what others have committed are now committed, in this
 * term. Its own leader may keep its lease, but must not read by it. */
static void check_leases(int node, raft_term term)
{
	for (int i = 0; i < (int)sim_nodes(); i++) {
		const struct member *m = &cluster.member[i];
		raft_ms until = m->status.term == term
					? m->status.read_at_commit_until
					: m->status.leader_lease_until;

		if (i != node && m->is_alive && m->status.role == RAFT_LEADER &&
		    sim_clock_ms(i) < until) {
			sim_fail("RP8 %s committed entry %lu while %s had a "
				 "lease at %lu",
				 sim_name(node),
				 (unsigned long)cluster.record.committed,
				 sim_name(i), (unsigned long)m->status.commit);
		}
	}
}

/* Record the commits above `from`. Return whether some of them are new. They
 * include entry 1, on which the founders agree without an election. */
static bool note_commit(int node, const struct raft *core,
			const struct raft_status *now, raft_index from)
{
	raft_index known = cluster.record.committed;

	for (raft_index i = from + 1; i <= now->commit; i++) {
		raft_term term = raft_term_at(core, i);

		if (term == 0) {
			continue; /* compacted in the same step */
		}
		if (!record_commit(&cluster.record, i, term, now->term)) {
			sim_fail("RP5 %s has committed entry %lu of term %lu, "
				 "others of term %lu",
				 sim_name(node), (unsigned long)i,
				 (unsigned long)term,
				 (unsigned long)invariants_term(i));
		}
	}
	return cluster.record.committed > known;
}

/* A leader may step down in the step in which it commits. */
static void check_first_commit(int node, const struct raft *core,
			       const struct raft_status *was,
			       const struct raft_status *s)
{
	if (s->role == RAFT_LEADER || was->role == RAFT_LEADER) {
		check_durable(node, core, raft_members(core), s->commit);
	} else {
		check_early_commit(node, core, s);
	}
	check_leases(node, s->term);
}

static void note_committed_change(const struct raft *core,
				  const struct raft_status *s)
{
	if (s->members_committed &&
	    s->members_index > cluster.committed_change.index) {
		cluster.committed_change.index = s->members_index;
		cluster.committed_change.members = *raft_members(core);
	}
}

/* --- Leading -------------------------------------------------------------- */

struct candidate {
	int node;
	raft_id id;
	raft_term term;
};

/* The votes of a member are not known any more once its disk is gone. */
static bool has_voted_for(const void *context, raft_id voter)
{
	const struct candidate *c = context;
	int at = node_of(voter);

	return at < 0 || at == c->node || votes_has(at, c->term, c->id);
}

static bool has_entry(const void *core, raft_index index, raft_term term)
{
	return raft_term_at(core, index) == term;
}

/* A term has one leader, which a majority has elected and which has every committed entry (RP1,
 * RP4). */
static void check_new_leader(int node, const struct raft *core, raft_term term)
{
	const struct candidate c = {node, cluster.member[node].log.id, term};
	uint32_t yes, of;
	raft_index missing;

	if (!has_majority(raft_members(core), has_voted_for, &c, &yes, &of)) {
		sim_fail("RP1 %s leads in term %lu by %u votes of %u",
			 sim_name(node), (unsigned long)term, yes, of);
	}
	if (!record_leader(&cluster.record, term, c.id)) {
		sim_fail("RP1 %s leads in term %lu, as another did",
			 sim_name(node), (unsigned long)term);
	}
	missing = record_missing(&cluster.record, term,
				 cluster.member[node].status.first, has_entry,
				 core);
	if (missing != 0) {
		sim_fail("RP4 %s leads in term %lu without entry %lu, which "
			 "was committed earlier",
			 sim_name(node), (unsigned long)term,
			 (unsigned long)missing);
	}
}

/* A core does not know the term of a compacted entry, so use the record
 * then. */
static raft_term term_of(const struct raft *core, raft_index index)
{
	raft_term term = raft_term_at(core, index);

	return term != 0 ? term : invariants_term(index);
}

/* Check RP7 and RI3 for one peer. A peer in a later term may have truncated
 * entries that it acknowledged to this leader. */
static void check_match(int node, const struct raft *core,
			const struct raft_status *s, raft_id id)
{
	int at = node_of(id);
	const struct durable_log *t;
	struct raft_pos *member_since;
	struct raft_peer_status peer;

	if (at < 0 || raft_peer(core, id, &peer) != 0 ||
	    cluster.member[at].is_repairing) {
		return;
	}
	t = &cluster.member[at].log;
	if (t->hard.term > s->term) {
		return;
	}
	if (peer.match > t->last ||
	    !durable_log_has(t, peer.match, term_of(core, peer.match))) {
		sim_fail("RP7 %s takes entry %lu as matched on %s, which has "
			 "saved up to %lu",
			 sim_name(node), (unsigned long)peer.match,
			 sim_name(at), (unsigned long)t->last);
	}
	/* A member need not have the entries that were settled before it
	 * joined. */
	member_since = &cluster.member[at].member_since;
	if (member_since->index == 0) {
		member_since->index = s->members_index;
		member_since->term = term_of(core, s->members_index);
	}
	if (s->settled > t->last && s->settled > member_since->index &&
	    s->settled > cluster.member[at].settled_without) {
		sim_fail("RI3 %s takes entry %lu as settled, %s has saved up "
			 "to %lu",
			 sim_name(node), (unsigned long)s->settled,
			 sim_name(at), (unsigned long)t->last);
	}
}

static bool is_member(const struct raft_members *m, raft_id id)
{
	return sim_has(m->voters, m->voter_count, id) ||
	       sim_has(m->outgoing, m->outgoing_count, id) ||
	       sim_has(m->learners, m->learner_count, id);
}

/* If a removed member is added again, it counts as new. So does a member whose
 * configuration entry was lost. */
static void note_removed(const struct raft_members *members,
			 const struct raft_status *s)
{
	for (int i = 0; i < (int)sim_nodes(); i++) {
		struct member *m = &cluster.member[i];
		struct raft_pos *member_since = &m->member_since;
		raft_term committed = invariants_term(member_since->index);
		bool is_out = !is_member(members, m->log.id);

		if (is_out && s->settled > m->settled_without) {
			m->settled_without = s->settled;
		}
		if ((member_since->index < s->members_index && is_out) ||
		    (committed != 0 && committed != member_since->term)) {
			*member_since = (struct raft_pos){};
		}
	}
}

static void check_leader(int node, const struct raft *core,
			 const struct raft_status *was,
			 const struct raft_status *s)
{
	const struct raft_members *members = raft_members(core);

	if (s->role != RAFT_LEADER) {
		return;
	}
	if (s->commit > was->commit &&
	    raft_term_at(core, s->commit) != s->term) {
		sim_fail("RI2 %s, leading in term %lu, commits up to entry %lu "
			 "of term %lu",
			 sim_name(node), (unsigned long)s->term,
			 (unsigned long)s->commit,
			 (unsigned long)raft_term_at(core, s->commit));
	}
	note_removed(members, s);
	for (uint32_t i = 0; i < members->voter_count; i++) {
		check_match(node, core, s, members->voters[i]);
	}
	for (uint32_t i = 0; i < members->outgoing_count; i++) {
		check_match(node, core, s, members->outgoing[i]);
	}
	for (uint32_t i = 0; i < members->learner_count; i++) {
		check_match(node, core, s, members->learners[i]);
	}
}

/* --- Votes and snapshots -------------------------------------------------- */

static void note_vote(const struct raft_msg *m)
{
	int voter = node_of(m->from);

	if (m->kind == RAFT_VOTE_REPLY && !m->reject && voter >= 0) {
		votes_granted(voter, m->term, m->to);
	}
}

/* A loaded snapshot holds only committed entries, and is newer than the commit index (RI4). */
static void note_load(int node, const struct raft_action *action)
{
	struct member *m = &cluster.member[node];
	struct raft_pos pos = action->load_snap.pos;

	if (invariants_term(pos.index) != pos.term ||
	    pos.index <= m->status.commit) {
		sim_fail("RI4 %s loads a snapshot to %lu of term %lu, having "
			 "committed %lu; committed there is one of term %lu",
			 sim_name(node), (unsigned long)pos.index,
			 (unsigned long)pos.term,
			 (unsigned long)m->status.commit,
			 (unsigned long)invariants_term(pos.index));
	}
	durable_log_load(&m->log, action);
}

/* --- A step --------------------------------------------------------------- */

static void note_members(int node, const struct raft *core, raft_index index)
{
	entries_add_members(node, index, term_of(core, index),
			    raft_members(core));
}

/* In one life, the term and the indexes never fall, and a vote never changes (RI1). */
static void check_own(int node, const struct raft_status *was,
		      const struct raft_status *s)
{
	const char *broken = nullptr;

	if (s->term < was->term) {
		broken = "its term falls";
	} else if (s->term == was->term && was->vote != 0 &&
		   s->vote != was->vote) {
		broken = "its vote changes within a term";
	} else if (s->commit < was->commit) {
		broken = "its commit index falls";
	} else if (s->applied < was->applied) {
		broken = "its applied index falls";
	} else if (s->first > s->applied + 1 || s->applied > s->commit ||
		   s->commit > s->last || s->saved > s->last) {
		broken = "not base <= applied <= commit <= last";
	}
	if (broken != nullptr) {
		sim_fail("RI1 %s: %s (term %lu, vote %lx, first %lu, applied "
			 "%lu, commit %lu, saved %lu, last %lu)",
			 sim_name(node), broken, (unsigned long)s->term,
			 (unsigned long)s->vote, (unsigned long)s->first,
			 (unsigned long)s->applied, (unsigned long)s->commit,
			 (unsigned long)s->saved, (unsigned long)s->last);
	}
}

void invariants_booted(int node, const struct raft *core,
		       const struct raft_boot *boot)
{
	struct member *m = &cluster.member[node];
	raft_term before = boot->base.term;
	raft_index i = boot->base.index;
	struct durable_log was = m->log;
	struct raft_status s;
	const char *broken;

	raft_status(core, &s);
	if (m->log.id != s.self) {
		durable_log_reset(&m->wiped_log);
		m->wiped_log = m->log;
		m->log = (struct durable_log){};
		votes_new_member(node);
		m->member_since = (struct raft_pos){};
		m->settled_without = 0;
	} else {
		votes_check_boot(node, boot); /* also if the disk is damaged */
	}
	broken = durable_log_boot(&m->log, s.self, boot,
				  (m->is_damaged && boot->repair != 0) ||
					  m->is_restored ||
					  m->restored_end.index != 0);
	m->is_restored = false;
	if (broken != nullptr) {
		sim_fail("D1 %s: %s: term %lu, last %lu, commit %lu, was term "
			 "%lu, last %lu, commit %lu",
			 sim_name(node), broken, (unsigned long)s.term,
			 (unsigned long)s.last, (unsigned long)s.commit,
			 (unsigned long)was.hard.term, (unsigned long)was.last,
			 (unsigned long)was.commit);
	}
	if (boot->repair != 0 || sim_life(node) > m->damaged_life) {
		m->is_damaged = false;
	}
	m->is_repairing = boot->repair != 0 || m->restored_end.index != 0;
	m->is_alive = true;
	m->tickets.count = 0;
	m->status = s;
	for (size_t r = 0; r < boot->run_count; r++) {
		while (i < boot->runs[r].last) {
			entries_add(node, ++i, boot->runs[r].term, before);
			before = boot->runs[r].term;
		}
	}
	(void)note_commit(node, core, &s, boot->base.index); /* earlier ones */
	note_members(node, core, s.members_index);
}

static void note_caught_up(struct member *m, const struct raft *core,
			   const struct raft_status *s)
{
	raft_term term = raft_term_at(core, s->saved);

	if (term > m->restored_end.term ||
	    (term == m->restored_end.term &&
	     s->saved >= m->restored_end.index)) {
		m->restored_end = (struct raft_pos){};
	}
}

void invariants_stepped(int node, const struct raft *core,
			const struct raft_event *event, int rc,
			const struct raft_out *out)
{
	struct member *m = &cluster.member[node];
	struct raft_status was = m->status;
	struct raft_status s;

	if (event->kind == RAFT_EV_SAVED) {
		durable_log_saved(&m->log, event->saved.seq);
	} else if (event->kind == RAFT_EV_RECV) {
		note_vote(&event->recv.msg);
	} else if (event->kind == RAFT_EV_READ && rc == 0) {
		read_tickets_add(&m->tickets, event->read.ticket,
				 cluster.record.committed);
	}
	if (event->kind == RAFT_EV_SNAP_LOADED) {
		durable_log_loaded(&m->log);
	}
	for (size_t i = 0; i < out->count; i++) {
		if (out->actions[i].kind == RAFT_DO_SAVE) {
			note_save(node, core, &out->actions[i]);
		} else if (out->actions[i].kind == RAFT_DO_LOAD_SNAP) {
			note_load(node, &out->actions[i]);
		}
	}
	raft_status(core, &s);
	/* No node contradicts committed entries (RI8). */
	if (s.suspect != 0 || s.has_diverged) {
		sim_fail("%s raises a false alarm of divergence",
			 sim_name(node));
	}
	m->status = s;
	note_caught_up(m, core, &s);
	m->is_repairing =
		m->is_repairing && (s.repairing || m->restored_end.index != 0);
	check_own(node, &was, &s);
	if (s.role == RAFT_LEADER &&
	    (was.role != RAFT_LEADER || was.term != s.term)) {
		check_new_leader(node, core, s.term);
	}
	if (note_commit(node, core, &s, was.commit)) {
		check_first_commit(node, core, &was, &s);
	}
	note_committed_change(core, &s);
	if (s.members_index != was.members_index) {
		note_members(node, core, s.members_index);
	}
	check_leader(node, core, &was, &s);
	for (size_t i = 0; i < out->count; i++) {
		if (out->actions[i].kind == RAFT_DO_READ) {
			read_tickets_answer(&m->tickets, node,
					    &out->actions[i]);
		}
	}
}

void invariants_died(int node)
{
	cluster.member[node].is_alive = false;
	cluster.member[node].tickets.count = 0;
}

void invariants_disk_restored(int node)
{
	struct member *m = &cluster.member[node];
	const struct durable_log *t = &m->log;

	m->restored_end = (struct raft_pos){t->terms[t->last], t->last};
	m->is_restored = true;
	votes_disk_restored(node);
}

void invariants_damaged(int node)
{
	cluster.member[node].is_damaged = true;
	cluster.member[node].damaged_life = sim_life(node);
}
