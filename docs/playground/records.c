/* SPDX-License-Identifier: Apache-2.0 */
/* records.c - describes nodes, messages and actions to the page. */
#include "docs/playground/page.h"

static bool has_changed[CORE_CLUSTER_NODES + 1];

void records_mark_changed(raft_id node)
{
	has_changed[node] = true;
}

static void put_set(const char *name, const raft_id *list, uint32_t count)
{
	uint32_t set = 0;

	for (uint32_t i = 0; i < count; i++) {
		set |= 1U << list[i];
	}
	page_number(name, set);
}

static void put_entry(const struct core_cluster *w,
		      const struct core_cluster_entry *entry)
{
	const char *kind = entry->value == 0 ? "no-op" : "write";

	if (entry->change != 0) {
		kind = w->changes[entry->change].outgoing_count > 0 ? "joint"
								    : "config";
	}
	page_text("kind", kind);
	page_number("term", entry->term);
	page_number("value", entry->value);
	page_record("entry");
}

/* A node that is down is described by its disk. The commit index there may be
 * old, so what the node had applied counts as committed too. */
static void put_node(const struct core_cluster *w,
		     const struct core_cluster_node *n)
{
	const struct core_cluster_log *log = n->up ? &n->log : &n->disk;
	struct raft_members m =
		core_cluster_change_at(w, log, log->last).members;
	struct raft_status s = {
		.term = log->hard.term,
		.vote = log->hard.vote,
		.saved = log->last,
		.commit = n->applied > log->commit ? n->applied : log->commit,
	};

	if (n->up) {
		raft_status(n->core, &s);
	}
	for (raft_index i = 1; i <= log->last; i++) {
		put_entry(w, &log->entry[i]);
	}
	page_number("id", n->id);
	page_text("role", n->up ? raft_role_text(s.role) : "down");
	page_number("term", s.term);
	page_number("vote", s.vote);
	page_number("leader", s.leader);
	page_number("base", log->base.index);
	page_number("saved", s.saved);
	page_number("commit", s.commit);
	page_number("applied", n->up ? n->applied : log->base.index);
	page_number("diskJobs", n->save_count + n->load_due);
	page_number("isLoading", n->loading != nullptr);
	page_number("deadline", n->up ? raft_deadline(n->core) : UINT64_MAX);
	page_number("membersIndex", s.members_index);
	put_set("voters", m.voters, m.voter_count);
	put_set("outgoing", m.outgoing, m.outgoing_count);
	put_set("learners", m.learners, m.learner_count);
	page_record("node");
}

static void put_message(const void *handle, const char *kind,
			const struct raft_msg *m)
{
	page_number("handle", (uintptr_t)handle);
	page_text("kind", kind);
	page_number("from", m->from);
	page_number("to", m->to);
	page_number("term", m->term);
	page_number("index", m->pos.index);
	page_number("logTerm", m->pos.term);
	page_number("last", m->last);
	page_number("reject", m->reject);
	page_record("message");
}

void records_flush(struct core_cluster *w)
{
	while (w->messages != nullptr) {
		struct core_cluster_message *m = w->messages;

		core_cluster_take(w, &w->messages);
		put_message(m, raft_msg_text(m->msg.kind), &m->msg);
	}
	while (w->snapshots != nullptr) {
		struct core_cluster_snapshot *s = w->snapshots;
		const struct raft_msg m = {
			.from = s->from,
			.to = s->to,
			.term = s->term,
			.pos = s->pos,
		};

		w->snapshots = s->next;
		put_message(s, "snapshot", &m);
	}
	for (raft_id id = 1; id <= w->node_count; id++) {
		if (has_changed[id]) {
			put_node(w, &w->node[id]);
		}
		has_changed[id] = false;
	}
}

void records_action(void *, struct core_cluster *w, raft_id node,
		    const struct raft_action *action,
		    const struct core_cluster_message *)
{
	if (action->kind == RAFT_DO_ROLE) {
		page_number("node", node);
		page_text("reason", raft_reason_text(action->role.reason));
		page_record("role");
	} else if (action->kind == RAFT_DO_READ) {
		page_number("node", node);
		page_number("failed", action->read.status != 0);
		page_number("index", action->read.index);
		page_number("committed", w->ticket[action->read.ticket].least);
		page_record("read");
	}
}
