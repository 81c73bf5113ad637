/* SPDX-License-Identifier: Apache-2.0 */
/* core_cluster_checks.c - the checks of core_cluster.h that need more than one
 * node. */
#include "tests/lib/models/core_cluster_internal.h"

/* The log of a node that leads, and what it must hold. */
struct view {
	const struct core_cluster *w;
	const struct core_cluster_node *n;
	raft_index commit;
};

static bool has_entry(const void *context, raft_index index, raft_term)
{
	const struct view *v = context;

	return index <= v->n->log.last &&
	       core_cluster_is_same(&v->n->log.entry[index],
				    &v->w->entry[index]);
}

void core_cluster_check_new_leader(struct core_cluster *w,
				   const struct core_cluster_node *n,
				   raft_term term)
{
	const struct view v = {.w = w, .n = n};
	bool is_only = record_leader(&w->record, term, n->id);
	raft_index missing = record_missing(&w->record, term, 1, has_entry, &v);

	CHECK(is_only); /* one leader a term (RP1) */
	CHECK(missing == 0 ||
	      w->is_forked); /* it has all committed entries (RP4) */
}

void core_cluster_check_read(struct core_cluster *w,
			     const struct core_cluster_node *n,
			     const struct raft_action *action)
{
	struct core_cluster_ticket *t = &w->ticket[action->read.ticket];

	CHECK(t->node == n->id); /* a read is answered once (W2) */
	t->node = 0;
	if (action->read.status != 0) {
		w->reads_failed++;
		return;
	}
	/* The read index is not stale (RP8). */
	CHECK(action->read.index >= t->least || w->is_forked);
	CHECK(action->read.index <= w->record.committed ||
	      w->is_forked); /* and it is committed (RP8) */
	w->reads_done++;
}

void core_cluster_record_committed(struct core_cluster *w, raft_index index,
				   const struct core_cluster_entry *entry,
				   raft_term committed_in)
{
	if (w->is_forked) {
		return;
	}
	if (index > w->record.committed) {
		w->entry[index] = *entry;
	}
	CHECK(record_commit(&w->record, index, entry->term, committed_in) &&
	      core_cluster_is_same(
		      &w->entry[index],
		      entry)); /* all commit the same entry (RP5) */
}

static bool has_durably(const void *context, raft_id voter)
{
	const struct view *v = context;
	const struct core_cluster_node *peer = &v->w->node[voter];

	return peer->lost != 0 || peer->restored_end.index != 0 ||
	       (peer->disk.last >= v->commit &&
		core_cluster_is_same(&peer->disk.entry[v->commit],
				     &v->n->log.entry[v->commit]));
}

/* A follower commits what no node has committed yet. */
static void check_early_commit(const struct core_cluster *w,
			       const struct core_cluster_node *n,
			       const struct raft_status *s)
{
	struct raft_change change =
		core_cluster_change_at(w, &n->log, s->commit);
	const struct view v = {.w = w, .n = n, .commit = s->commit};

	CHECK(has_majority(&change.members, has_durably, &v, nullptr,
			   nullptr)); /* a majority has it (RP6) */
	/* It commits an entry of its own term (RP9). */
	CHECK(n->log.entry[s->commit].term == s->term);
	CHECK(s->saved >= s->commit); /* which it has saved (RP9) */
	CHECK(change.index <=
	      w->record.committed); /* under a committed configuration (RP9) */
	CHECK(change.members.outgoing_count == 0); /* that is not joint (RP9) */
}

void core_cluster_check_commit(struct core_cluster *w,
			       struct core_cluster_node *n,
			       const struct raft_status *s)
{
	raft_index i;

	CHECK(s->commit >= n->commit); /* tests/PITFALLS.md, 19 */
	if (s->role == RAFT_LEADER && s->commit > n->commit) {
		struct raft_change change =
			core_cluster_change_at(w, &n->log, n->log.last);
		const struct view v = {.w = w, .n = n, .commit = s->commit};

		CHECK(has_majority(&change.members, has_durably, &v, nullptr,
				   nullptr)); /* a majority has it (RP6) */
	}
	/* A leader may step down in the step in which it commits. */
	if (s->commit > w->record.committed && !w->is_forked &&
	    s->role != RAFT_LEADER && n->role != RAFT_LEADER) {
		check_early_commit(w, n, s);
		w->early_commits++;
	}
	for (i = n->commit + 1; i <= s->commit; i++) {
		core_cluster_record_committed(w, i, &n->log.entry[i], s->term);
	}
	n->commit = s->commit;
	n->role = s->role;
}

/* A log that ends in some term has all entries up to its end that were committed
 * in that term or before. */
static bool is_kept(const struct core_cluster *w,
		    const struct core_cluster_node *n,
		    const struct core_cluster_lease *lease)
{
	raft_index index = w->record.committed;

	return n->now >= lease->until ||
	       (index <= lease->revoked.index &&
		record_term(&w->record, index) <= lease->revoked.term);
}

void core_cluster_check_leases(struct core_cluster *w,
			       struct core_cluster_node *n,
			       const struct raft_status *s)
{
	if (s->read_lease_until > n->lease.until) {
		n->lease.until = s->read_lease_until;
	}
	for (raft_id id = 1; id <= w->node_count; id++) {
		const struct core_cluster_node *holder = &w->node[id];

		/* It has revoked all that is committed (RP10). */
		CHECK(is_kept(w, holder, &holder->lease));
		CHECK(is_kept(w, holder, &holder->former_lease));
	}
}

void core_cluster_check_leader(const struct core_cluster *w,
			       const struct core_cluster_node *n,
			       const struct raft_status *s)
{
	struct raft_peer_status peer;
	raft_id id;
	raft_index i;

	if (s->role != RAFT_LEADER || w->is_forked) {
		return;
	}
	if (n->now < s->read_at_commit_until) {
		/* A read without a message is not stale (RP8). */
		CHECK(s->commit == w->record.committed);
	}
	if (n->now < s->leader_lease_until) {
		CHECK(record_term(&w->record, w->record.committed) == s->term);
	}
	for (id = 1; id <= w->node_count; id++) {
		const struct core_cluster_log *d = &w->node[id].disk;

		if (raft_peer(n->core, id, &peer) != 0 ||
		    w->node[id].lost != 0 ||
		    w->node[id].restored_end.index != 0) {
			continue;
		}
		CHECK(peer.match <=
		      d->last); /* what is matched is durable there (RP7) */
		for (i = peer.match; i > 0 && i + 8 > peer.match; i--) {
			CHECK(core_cluster_is_same(&d->entry[i],
						   &n->log.entry[i]));
		}
		CHECK(s->settled <= n->settled || s->settled <= d->last);
	}
}

void core_cluster_check_logs(struct core_cluster *w)
{
	raft_id a, b;
	raft_index i;

	for (a = 1; a <= w->node_count && !w->is_forked; a++) {
		for (b = a + 1; b <= w->node_count; b++) {
			const struct core_cluster_log *x = &w->node[a].log;
			const struct core_cluster_log *y = &w->node[b].log;

			i = x->last < y->last ? x->last : y->last;
			while (i > 0 && x->entry[i].term != y->entry[i].term) {
				i--;
			}
			for (; i > 0; i--) {
				CHECK(core_cluster_is_same(&x->entry[i],
							   &y->entry[i]));
			}
		}
	}
}
