/* SPDX-License-Identifier: Apache-2.0 */
/* core_cluster_snap.c - snapshots between the nodes of a cluster. A snapshot
 * carries no data. It stands for the committed entries up to its position. */
#include "tests/lib/models/core_cluster_internal.h"

#include <string.h>

#include "base/mem.h"

static void post(struct core_cluster *w, struct core_cluster_snapshot *snapshot)
{
	struct core_cluster_snapshot **at = &w->snapshots;

	while (*at != nullptr) {
		at = &(*at)->next;
	}
	snapshot->next = nullptr;
	*at = snapshot;
}

static struct core_cluster_snapshot *take(struct core_cluster_snapshot **at)
{
	struct core_cluster_snapshot *snapshot = *at;

	*at = snapshot->next;
	snapshot->next = nullptr;
	return snapshot;
}

static void tell(struct core_cluster *w, raft_id node, struct raft_event *ev)
{
	if (w->watch.event != nullptr) {
		w->watch.event(w->watch.context, w, node, ev, nullptr);
	}
}

/* End a transfer, and tell the sender if it still waits. */
static void answer(struct core_cluster *w,
		   struct core_cluster_snapshot *snapshot, bool ok)
{
	struct core_cluster_node *n = &w->node[snapshot->from];
	struct raft_event ev = {.kind = RAFT_EV_SNAP_SENT};

	ev.snap_sent.peer = snapshot->to;
	ev.snap_sent.index = snapshot->pos.index;
	ev.snap_sent.ok = ok;
	if (!snapshot->answered && n->up && n->restarts == snapshot->start) {
		n->sending[snapshot->to] = false;
		tell(w, n->id, &ev);
		core_cluster_step(w, n->id, ev);
	}
	mem_free(snapshot);
}

void core_cluster_snap_send(struct core_cluster *w, struct core_cluster_node *n,
			    raft_id to)
{
	struct core_cluster_snapshot *snapshot;
	struct raft_status s;

	raft_status(n->core, &s);
	/* The leader may ask again in a later term while its earlier request is
	 * unanswered. The two count as one request. */
	if (n->sending[to]) {
		return;
	}
	CHECK(s.first >
	      1); /* only a cut log needs a snapshot (core_cluster.h, W4) */
	n->sending[to] = true;
	snapshot = mem_zalloc(sizeof(*snapshot));
	snapshot->from = n->id;
	snapshot->to = to;
	snapshot->term = s.term;
	snapshot->start = n->restarts;
	snapshot->pos.index = n->applied;
	snapshot->pos.term = n->log.entry[n->applied].term;
	snapshot->change = core_cluster_change_at(w, &n->log, n->applied);
	if (snapshot->change.members.voter_count == 0) {
		snapshot->change.members = w->founding;
	}
	post(w, snapshot);
}

void core_cluster_snap_copy(struct core_cluster *w,
			    const struct core_cluster_snapshot *snapshot)
{
	struct core_cluster_snapshot *copy =
		mem_copy(snapshot, sizeof(*snapshot));

	copy->answered = true;
	post(w, copy);
}

void core_cluster_snap_drop(struct core_cluster *w,
			    struct core_cluster_snapshot **at)
{
	answer(w, take(at), false);
}

void core_cluster_snap_deliver(struct core_cluster *w,
			       struct core_cluster_snapshot **at)
{
	struct core_cluster_snapshot *snapshot = take(at);
	struct core_cluster_node *n = &w->node[snapshot->to];
	struct raft_event ev = {.kind = RAFT_EV_SNAP_RECEIVED};
	struct raft_status s;
	int rc;

	if (!n->up || n->loading != nullptr) {
		answer(w, snapshot, false);
		return;
	}
	ev.snap_received.from = snapshot->from;
	ev.snap_received.term = snapshot->term;
	ev.snap_received.pos = snapshot->pos;
	ev.snap_received.change = &snapshot->change;
	tell(w, n->id, &ev);
	n->loading = snapshot; /* in case the core decides to load it */
	rc = core_cluster_step(w, n->id, ev);
	raft_status(n->core, &s);
	if (s.loading) {
		return;
	}
	n->loading = nullptr;
	answer(w, snapshot, rc == 0);
}

void core_cluster_snap_load(struct core_cluster *, struct core_cluster_node *n,
			    struct raft_pos pos)
{
	const struct core_cluster_snapshot *snapshot = n->loading;

	CHECK(snapshot != nullptr && pos.index == snapshot->pos.index &&
	      pos.term == snapshot->pos.term);
	CHECK(n->save_count ==
	      0); /* core_cluster.h, W4: it waited for all of them */
	n->load_due = true;
}

static void put(const struct core_cluster *w, struct core_cluster_log *log,
		const struct core_cluster_snapshot *snapshot)
{
	raft_index i, last = snapshot->pos.index;

	CHECK(last <= w->record.committed &&
	      w->entry[last].term == snapshot->pos.term);
	for (i = 1; i <= last; i++) {
		log->entry[i] = w->entry[i];
	}
	log->last = last;
	log->commit = last;
	log->base = snapshot->pos;
	log->base_change = snapshot->change;
}

void core_cluster_load(struct core_cluster *w, raft_id node, bool crash)
{
	struct core_cluster_node *n = &w->node[node];
	struct core_cluster_snapshot *snapshot = n->loading;
	struct raft_event ev = {.kind = RAFT_EV_SNAP_LOADED};

	CHECK(n->load_due &&
	      n->save_count ==
		      0); /* all saves are durable (core_cluster.h, W4) */
	put(w, &n->disk, snapshot);
	w->loads++;
	if (crash) {
		core_cluster_crash(w, node);
		return;
	}
	put(w, &n->log, snapshot);
	n->loading = nullptr;
	n->load_due = false;
	n->applied = snapshot->pos.index;
	n->change = snapshot->change.index;
	ev.snap_loaded.pos = snapshot->pos;
	tell(w, node, &ev);
	core_cluster_step(w, node, ev);
	answer(w, snapshot, true);
}

void core_cluster_snap_forget(struct core_cluster *w,
			      struct core_cluster_node *n)
{
	struct core_cluster_snapshot *loading = n->loading;

	memset(n->sending, 0, sizeof(n->sending));
	n->loading = nullptr;
	n->load_due = false;
	if (loading != nullptr) {
		answer(w, loading, false);
	}
}
