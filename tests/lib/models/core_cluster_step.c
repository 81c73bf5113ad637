/* SPDX-License-Identifier: Apache-2.0 */
/* core_cluster_step.c - the driver of a cluster's cores: one step, and what its
 * actions do. An action that names a save is carried out once that save is
 * durable. */
#include "tests/lib/models/core_cluster_internal.h"

#include <string.h>

#include "base/mem.h"

static void release(struct core_cluster *w, struct core_cluster_node *n,
		    struct core_cluster_held *held)
{
	const struct raft_action *action = &held->action;
	raft_index i;

	if (w->watch.action != nullptr) {
		w->watch.action(w->watch.context, w, n->id, action,
				held->message);
	}
	switch (action->kind) {
	case RAFT_DO_SAVE:
		break;
	case RAFT_DO_SEND:
		core_cluster_post(w, held->message);
		break;
	case RAFT_DO_APPLY:
		CHECK(action->apply.first ==
		      n->applied +
			      1); /* each index once, in order (core_cluster.h, W1) */
		for (i = action->apply.first; i <= action->apply.last; i++) {
			CHECK(i <=
			      n->disk.last); /* it is durable here (core_cluster.h, W1) */
			CHECK(w->is_forked ||
			      core_cluster_is_same(&n->disk.entry[i],
						   &w->entry[i]));
		}
		n->applied = action->apply.last;
		break;
	case RAFT_DO_READ:
		core_cluster_check_read(w, n, action);
		break;
	case RAFT_DO_ROLE:
		if (action->role.role == RAFT_LEADER) {
			core_cluster_check_new_leader(w, n, action->role.term);
		}
		break;
	case RAFT_DO_MEMBERS:
		CHECK(action->members.index ==
		      n->change); /* the newest is in force (core_cluster.h, W3) */
		break;
	case RAFT_DO_SEND_SNAP:
		core_cluster_snap_send(w, n, action->send_snap.to);
		break;
	case RAFT_DO_LOAD_SNAP:
		core_cluster_snap_load(w, n, action->load_snap.pos);
		break;
	}
}

static void stage_save(struct core_cluster *w, struct core_cluster_node *n,
		       const struct raft_event *ev,
		       const struct raft_action *action)
{
	const struct core_cluster_message *m =
		(const void *)(uintptr_t)n->log.entry[0].value;
	struct core_cluster_save *save;
	raft_index i;

	CHECK(action->save.keep <= n->log.last &&
	      action->save.last < CORE_CLUSTER_LOG);
	CHECK(action->save.commit <= action->save.last);
	for (i = action->save.keep + 1; i <= action->save.last; i++) {
		struct core_cluster_entry *e = &n->log.entry[i];

		switch (action->save.source) {
		case RAFT_FROM_NOTHING:
			CHECK(false); /* the entries have no source */
			break;
		case RAFT_FROM_CHANGE:
			*e = (struct core_cluster_entry){
				.term = action->save.hard.term,
				.value = ++w->value,
				.size = ev->change.size,
				.change = core_cluster_change_new(
					w, ev->change.members),
			};
			break;
		case RAFT_FROM_NOOP:
			*e = (struct core_cluster_entry){
				.term = action->save.hard.term};
			break;
		case RAFT_FROM_PROPOSAL:
			*e = (struct core_cluster_entry){
				.term = action->save.hard.term,
				.value = ++w->value,
				.size = ev->propose
						.sizes[i - action->save.keep -
						       1],
			};
			break;
		case RAFT_FROM_MESSAGE:
			*e = m->entries[i - m->msg.pos.index - 1];
			break;
		}
	}
	n->log.last = action->save.last;
	core_cluster_members_moved(w, n, action->save.keep);
	CHECK(n->loading == nullptr || ev->kind == RAFT_EV_SNAP_RECEIVED);
	/* No save is made while a snapshot is loaded (core_cluster.h, W4). */

	CHECK(n->save_count < CORE_CLUSTER_SAVES);
	save = &n->save[n->save_count++];
	*save = (struct core_cluster_save){.seq = action->save.seq,
					   .hard = action->save.hard,
					   .keep = action->save.keep,
					   .last = action->save.last,
					   .commit = action->save.commit};
	if (save->last > save->keep) {
		save->entries =
			mem_copy(&n->log.entry[save->keep + 1],
				 (save->last - save->keep) *
					 sizeof(struct core_cluster_entry));
	}
}

static void carry_out(struct core_cluster *w, struct core_cluster_node *n,
		      const struct raft_event *ev,
		      const struct raft_action *action)
{
	struct core_cluster_held held = {.action = *action};

	if (action->kind == RAFT_DO_SAVE) {
		stage_save(w, n, ev, action);
	}
	if (action->kind == RAFT_DO_SEND) {
		CHECK(action->send.kind != RAFT_APPEND ||
		      action->send.last <= n->log.last);
		held.message = core_cluster_message_new(
			&action->send,
			&n->log.entry[action->send.pos.index + 1]);
	}
	if (action->after <= n->durable) {
		release(w, n, &held);
		return;
	}
	CHECK(n->held_count < CORE_CLUSTER_HELD);
	n->held[n->held_count++] = held;
}

static void record_caught_up(struct core_cluster_node *n)
{
	struct raft_pos end = core_cluster_log_end(&n->disk);

	if (end.term > n->restored_end.term ||
	    (end.term == n->restored_end.term &&
	     end.index >= n->restored_end.index)) {
		n->restored_end = (struct raft_pos){};
	}
}

int core_cluster_step(struct core_cluster *w, raft_id node,
		      struct raft_event ev)
{
	struct core_cluster_node *n = &w->node[node];
	struct raft_out out = {.actions = w->actions,
			       .capacity = raft_actions_max()};
	struct raft_status s;
	size_t i;
	int rc;

	CHECK(n->up);
	ev.now = n->now;
	rc = raft_step(n->core, &ev, &out);
	raft_check(n->core);
	for (i = 0; i < out.count; i++) {
		if (out.actions[i].kind == RAFT_DO_SAVE) {
			carry_out(w, n, &ev, &out.actions[i]);
		}
	}
	raft_status(n->core, &s);
	CHECK(s.last == n->log.last);
	core_cluster_check_members(w, n, &s);
	core_cluster_check_commit(w, n, &s);
	core_cluster_check_leases(w, n, &s);
	for (i = 0; i < out.count; i++) {
		if (out.actions[i].kind != RAFT_DO_SAVE) {
			carry_out(w, n, &ev, &out.actions[i]);
		}
	}
	core_cluster_check_leader(w, n, &s);
	if (n->restored_end.index != 0) {
		record_caught_up(n);
	}
	if (n->lost != 0 && !s.repairing) {
		n->lost = 0;
		w->repairs++;
	}
	n->is_old = n->is_old && !s.is_disk_current;
	n->settled = s.settled;
	return rc;
}

bool core_cluster_save(struct core_cluster *w, raft_id node)
{
	struct core_cluster_node *n = &w->node[node];
	struct raft_event ev = {.kind = RAFT_EV_SAVED};
	struct core_cluster_save save;
	size_t i, kept = 0;

	if (!n->up || n->save_count == 0) {
		return false;
	}
	save = n->save[0];
	memmove(&n->save[0], &n->save[1], --n->save_count * sizeof(n->save[0]));
	CHECK(save.keep <= n->disk.last);
	for (i = 0; i < save.last - save.keep; i++) {
		n->disk.entry[save.keep + 1 + i] = save.entries[i];
	}
	mem_free(save.entries);
	n->disk.hard = save.hard;
	n->disk.last = save.last;
	n->disk.commit = save.commit;
	if (n->disk.commit < n->disk.base.index) {
		n->disk.commit = n->disk.base.index;
	}
	n->durable = save.seq;

	for (i = 0; i < n->held_count; i++) {
		if (n->held[i].action.after <= n->durable) {
			release(w, n, &n->held[i]);
		} else {
			n->held[kept++] = n->held[i];
		}
	}
	n->held_count = kept;
	ev.saved.seq = save.seq;
	if (w->watch.event != nullptr) {
		w->watch.event(w->watch.context, w, node, &ev, nullptr);
	}
	core_cluster_step(w, node, ev);
	return true;
}
