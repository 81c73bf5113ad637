/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/lib/models/core_cluster_internal.h"

#include <string.h>

#include "base/mem.h"

bool core_cluster_is_same(const struct core_cluster_entry *a,
			  const struct core_cluster_entry *b)
{
	return a->term == b->term && a->value == b->value;
}

/* --- Lifecycle ------------------------------------------------------------ */

struct core_cluster *core_cluster_new(uint32_t count,
				      const struct raft_config *config,
				      uint64_t seed)
{
	struct core_cluster *w = mem_zalloc(sizeof(*w));
	struct raft_members members = {};
	raft_id id;

	CHECK(count >= 1 && count <= CORE_CLUSTER_NODES);
	w->node_count = count;
	w->tail = &w->messages;
	w->actions = mem_zalloc(raft_actions_max() * sizeof(w->actions[0]));
	for (id = 1; id <= count; id++) {
		struct core_cluster_node *n = &w->node[id];

		n->id = id;
		n->core = mem_zalloc(raft_size());
		n->config = *config;
		n->config.self = id;
		n->config.seed = seed * 1000 + id;
		n->now = 1000;
		if (id <= LIMIT_VOTERS) {
			members.voters[members.voter_count++] = id;
		} else {
			members.learners[members.learner_count++] = id;
		}
	}
	core_cluster_found(w, &members);
	return w;
}

void core_cluster_found(struct core_cluster *w,
			const struct raft_members *members)
{
	static const struct raft_members none;
	raft_id id;

	w->founding = *members;
	for (id = 1; id <= w->node_count; id++) {
		struct core_cluster_node *n = &w->node[id];
		uint32_t i;
		bool member = false;

		for (i = 0; i < members->voter_count; i++) {
			member |= members->voters[i] == id;
		}
		for (i = 0; i < members->learner_count; i++) {
			member |= members->learners[i] == id;
		}
		core_cluster_crash(w, id);
		n->disk.base_change.members = member ? *members : none;
		core_cluster_start(w, id, true);
	}
}

static void forget(struct core_cluster_node *n)
{
	size_t i;

	for (i = 0; i < n->save_count; i++) {
		mem_free(n->save[i].entries);
	}
	for (i = 0; i < n->held_count; i++) {
		if (n->held[i].message != nullptr) {
			core_cluster_message_free(n->held[i].message);
		}
	}
	n->save_count = 0;
	n->held_count = 0;
	n->up = false;
}

void core_cluster_free(struct core_cluster *w)
{
	raft_id id;

	for (id = 1; id <= w->node_count; id++) {
		core_cluster_crash(w, id);
	}
	for (id = 1; id <= w->node_count; id++) {
		mem_free(w->node[id].core);
		mem_free(w->node[id].image);
	}
	while (w->snapshots != nullptr) {
		core_cluster_snap_drop(w, &w->snapshots);
	}
	while (w->messages != nullptr) {
		struct core_cluster_message *m = w->messages;

		core_cluster_take(w, &w->messages);
		core_cluster_message_free(m);
	}
	record_free(&w->record);
	mem_free(w->actions);
	mem_free(w);
}

void core_cluster_crash(struct core_cluster *w, raft_id node)
{
	uint64_t i;

	for (i = 1; i <= w->tickets; i++) {
		if (w->ticket[i].node == node) {
			w->ticket[i].node = 0;
		}
	}
	forget(&w->node[node]);
	core_cluster_snap_forget(w, &w->node[node]);
}

void core_cluster_lose(struct core_cluster *w, raft_id node)
{
	struct core_cluster_log *d = &w->node[node].disk;

	core_cluster_crash(w, node);
	d->commit = 0;
	d->base = (struct raft_pos){};
	d->base_change = (struct raft_change){.members = w->founding};
	d->last = 0;
	w->node[node].lost = ++w->losses;
}

void core_cluster_take_image(struct core_cluster *w, raft_id node)
{
	struct core_cluster_node *n = &w->node[node];

	mem_free(n->image);
	n->image = mem_copy(&n->disk, sizeof(n->disk));
}

struct raft_pos core_cluster_log_end(const struct core_cluster_log *d)
{
	return (struct raft_pos){
		.term = d->last > d->base.index ? d->entry[d->last].term
						: d->base.term,
		.index = d->last,
	};
}

void core_cluster_restore_image(struct core_cluster *w, raft_id node)
{
	struct core_cluster_node *n = &w->node[node];

	CHECK(n->image != nullptr);
	core_cluster_crash(w, node);
	n->restored_end = core_cluster_log_end(&n->disk);
	n->disk = *n->image;
}

void core_cluster_start(struct core_cluster *w, raft_id node, bool fresh)
{
	struct core_cluster_node *n = &w->node[node];
	struct core_cluster_log *d = &n->disk;
	struct raft_boot boot = {
		.now = n->now,
		.hard = d->hard,
		.base = d->base,
		.commit = d->commit,
		.applied = d->base.index,
		.fresh = fresh,
		.old = n->is_old,
		.read_leases = w->has_leases,
	};
	struct raft_run *runs =
		mem_zalloc((CORE_CLUSTER_LOG + 1) * sizeof(*runs));
	uint32_t *sizes = mem_zalloc((CORE_CLUSTER_LOG + 1) * sizeof(*sizes));
	raft_index i;

	for (i = d->base.index + 1; i <= d->last; i++) {
		if (boot.run_count == 0 ||
		    runs[boot.run_count - 1].term != d->entry[i].term) {
			runs[boot.run_count++].term = d->entry[i].term;
		}
		runs[boot.run_count - 1].last = i;
		sizes[boot.size_count++] = d->entry[i].size;
	}
	boot.runs = runs;
	boot.sizes = sizes;
	core_cluster_boot_members(w, d, &boot);
	n->log = *d;
	n->change = boot.members_index;
	if (n->lost != 0) {
		boot.repair = n->lost = ++w->losses; /* new for each run */
	}
	if (n->lease.until > n->former_lease.until) {
		n->former_lease = n->lease;
	}
	n->lease = (struct core_cluster_lease){};
	n->role = RAFT_FOLLOWER;
	n->settled = 0;
	n->durable = 0;
	n->applied = boot.applied;
	n->commit = boot.commit;
	n->config.seed += ++n->restarts * UINT64_C(7919);
	n->core = raft_init(n->core, &n->config, &boot);
	n->up = true;
	mem_free(runs);
	mem_free(sizes);
}

/* --- Requests ------------------------------------------------------------- */

void core_cluster_apply_report(struct core_cluster *w, raft_id node)
{
	struct raft_event ev = {.kind = RAFT_EV_APPLIED};

	ev.applied.index = w->node[node].applied;
	core_cluster_step(w, node, ev);
}

int core_cluster_forward(struct core_cluster *w, raft_id node, raft_id origin,
			 size_t count, uint32_t size)
{
	struct raft_event ev = {.kind = RAFT_EV_PROPOSE};
	uint32_t sizes[LIMIT_MESSAGE_ENTRIES];
	size_t i;

	CHECK(count <= LIMIT_MESSAGE_ENTRIES);
	for (i = 0; i < count; i++) {
		sizes[i] = size;
	}
	ev.propose.sizes = sizes;
	ev.propose.count = count;
	ev.propose.origins = &origin;
	ev.propose.origin_count = origin != 0;
	return core_cluster_step(w, node, ev);
}

int core_cluster_propose(struct core_cluster *w, raft_id node, size_t count,
			 uint32_t size)
{
	return core_cluster_forward(w, node, 0, count, size);
}

void core_cluster_lease(struct core_cluster *w, raft_id node, bool wanted,
			bool revoked)
{
	struct core_cluster_node *n = &w->node[node];
	struct raft_event ev = {.kind = RAFT_EV_READ_LEASE};

	if (revoked) {
		n->lease.revoked = core_cluster_log_end(&n->log);
	}
	w->has_leases = w->has_leases || wanted;
	ev.read_lease.wanted = wanted;
	ev.read_lease.revoked = revoked;
	core_cluster_step(w, node, ev);
}

int core_cluster_read(struct core_cluster *w, raft_id node, bool lease,
		      uint64_t *ticket)
{
	struct raft_event ev = {.kind = RAFT_EV_READ};
	struct core_cluster_ticket *t;
	int rc;

	CHECK(w->tickets + 1 < CORE_CLUSTER_TICKETS);
	t = &w->ticket[++w->tickets];
	t->node = node;
	t->least = w->record.committed;
	*ticket = w->tickets;
	ev.read.ticket = w->tickets;
	ev.read.lease = lease;
	rc = core_cluster_step(w, node, ev);
	if (rc != 0) {
		t->node = 0;
	}
	return rc;
}

int core_cluster_change(struct core_cluster *w, raft_id node,
			const struct raft_members *members)
{
	struct raft_event ev = {.kind = RAFT_EV_CHANGE};

	ev.change.members = members;
	ev.change.size = 20;
	return core_cluster_step(w, node, ev);
}

int core_cluster_transfer(struct core_cluster *w, raft_id node, raft_id target)
{
	struct raft_event ev = {.kind = RAFT_EV_TRANSFER};

	ev.transfer.target = target;
	return core_cluster_step(w, node, ev);
}

void core_cluster_compact(struct core_cluster *w, raft_id node,
			  raft_index index)
{
	struct core_cluster_node *n = &w->node[node];
	struct raft_event ev = {.kind = RAFT_EV_COMPACTED};

	ev.compacted.index = index;
	ev.compacted.term = n->log.entry[index].term;
	n->disk.base_change = core_cluster_change_at(w, &n->log, index);
	n->log.base_change = n->disk.base_change;
	n->log.base.index = n->disk.base.index = index;
	n->log.base.term = n->disk.base.term = n->log.entry[index].term;
	if (n->disk.commit < index) {
		n->disk.commit = index;
	}
	core_cluster_step(w, node, ev);
}
