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

static bool has_entry(const void *context, raft_index index, raft_term term)
{
	const struct view *v = context;
	(void)term;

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

	CHECK(is_only);			     /* RP1 */
	CHECK(missing == 0 || w->is_forked); /* RP4 */
}

void core_cluster_check_read(struct core_cluster *w,
			     const struct core_cluster_node *n,
			     const struct raft_action *action)
{
	struct core_cluster_ticket *t = &w->ticket[action->read.ticket];

	CHECK(t->node == n->id); /* W2 */
	t->node = 0;
	if (action->read.status != 0) {
		w->reads_failed++;
		return;
	}
	CHECK(action->read.index >= t->least || w->is_forked); /* RP8 */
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
	      core_cluster_is_same(&w->entry[index], entry)); /* RP5 */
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

void core_cluster_check_commit(struct core_cluster *w,
			       struct core_cluster_node *n,
			       const struct raft_status *s)
{
	raft_index i;

	CHECK(s->commit >= n->commit); /* docs/known-bugs.md, 19 */
	if (s->role == RAFT_LEADER && s->commit > n->commit) {
		struct raft_change change =
			core_cluster_change_at(w, &n->log, n->log.last);
		const struct view v = {.w = w, .n = n, .commit = s->commit};

		CHECK(has_majority(&change.members, has_durably, &v, NULL,
				   NULL)); /* RP6 */
	}
	for (i = n->commit + 1; i <= s->commit; i++) {
		core_cluster_record_committed(w, i, &n->log.entry[i], s->term);
	}
	n->commit = s->commit;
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
	if (n->now < s->leader_lease_until) {
		CHECK(s->commit == w->record.committed); /* RP8 */
	}
	for (id = 1; id <= w->node_count; id++) {
		const struct core_cluster_log *d = &w->node[id].disk;

		if (raft_peer(n->core, id, &peer) != 0 ||
		    w->node[id].lost != 0 ||
		    w->node[id].restored_end.index != 0) {
			continue;
		}
		CHECK(peer.match <= d->last); /* RP7 */
		for (i = peer.match; i > 0 && i + 8 > peer.match; i--) {
			CHECK(core_cluster_is_same(&d->entry[i],
						   &n->log.entry[i])); /* RP7 */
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
