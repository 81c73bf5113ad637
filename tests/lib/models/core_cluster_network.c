/* SPDX-License-Identifier: Apache-2.0 */
/* core_cluster_network.c - messages between the nodes of a cluster. */
#include "tests/lib/models/core_cluster_internal.h"

#include "base/mem.h"

void core_cluster_message_free(struct core_cluster_message *message)
{
	mem_free(message->entries);
	mem_free(message);
}

void core_cluster_post(struct core_cluster *w, struct core_cluster_message *m)
{
	if (w->cut[m->msg.from][m->msg.to]) {
		core_cluster_message_free(m);
		return;
	}
	m->next = nullptr;
	*w->tail = m;
	w->tail = &m->next;
	w->message_count++;
}

void core_cluster_take(struct core_cluster *w, struct core_cluster_message **at)
{
	struct core_cluster_message *m = *at;

	*at = m->next;
	if (w->tail == &m->next) {
		w->tail = at;
	}
	m->next = nullptr;
	w->message_count--;
}

struct core_cluster_message *
core_cluster_message_new(const struct raft_msg *msg,
			 const struct core_cluster_entry *entries)
{
	struct core_cluster_message *m = mem_zalloc(sizeof(*m));
	size_t count = 0;

	m->msg = *msg;
	if (msg->kind == RAFT_APPEND) {
		count = msg->last - msg->pos.index;
	}
	if (count > 0) {
		m->entries = mem_copy(entries, count * sizeof(*entries));
	}
	return m;
}

void core_cluster_copy(struct core_cluster *w,
		       const struct core_cluster_message *message)
{
	core_cluster_post(w, core_cluster_message_new(&message->msg,
						      message->entries));
}

void core_cluster_deliver(struct core_cluster *w,
			  struct core_cluster_message *m)
{
	struct core_cluster_node *n = &w->node[m->msg.to];
	struct raft_event ev = {.kind = RAFT_EV_RECV};
	struct raft_run runs[LIMIT_MESSAGE_ENTRIES];
	uint32_t sizes[LIMIT_MESSAGE_ENTRIES];
	struct raft_change changes[64];
	size_t i, count = 0;

	if (m->msg.kind == RAFT_APPEND) {
		count = m->msg.last - m->msg.pos.index;
	}
	ev.recv.msg = m->msg;
	for (i = 0; i < count; i++) {
		if (ev.recv.run_count == 0 ||
		    runs[ev.recv.run_count - 1].term != m->entries[i].term) {
			runs[ev.recv.run_count++].term = m->entries[i].term;
		}
		runs[ev.recv.run_count - 1].last = m->msg.pos.index + i + 1;
		sizes[i] = m->entries[i].size;
		if (m->entries[i].change != 0) {
			struct raft_change *change =
				&changes[ev.recv.change_count++];

			CHECK(ev.recv.change_count <= COUNT_OF(changes));
			change->index = m->msg.pos.index + i + 1;
			change->members = w->changes[m->entries[i].change];
		}
	}
	ev.recv.runs = runs;
	ev.recv.sizes = sizes;
	ev.recv.changes = changes;
	if (n->up) {
		if (w->watch.event != nullptr) {
			w->watch.event(w->watch.context, w, n->id, &ev, m);
		}
		/* The payloads of a save come from this message. */
		n->log.entry[0].value = (uintptr_t)m;
		core_cluster_step(w, m->msg.to, ev);
	}
	core_cluster_message_free(m);
}
