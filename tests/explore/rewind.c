/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/explore/rewind.h"

#include <string.h>

#include "tests/explore/node.h"
#include "tests/explore/packet.h"
#include "tests/explore/step.h"

/* --- The current node ----------------------------------------------------- */

bool rewind_copy(struct rest *rest)
{
	if (rest->has_copy != 0 || rest->disk.is_restored != 0) {
		return false;
	}
	rest->copy = rest->disk;
	rest->has_copy = 1;
	return true;
}

bool rewind_is_changed(const struct rest *rest)
{
	return memcmp(&rest->copy, &rest->disk, sizeof(rest->copy)) != 0;
}

bool rewind_begin(struct model *m)
{
	struct rest *rest = &m->rest;
	struct disk *d = &rest->disk;
	const struct disk *copy = &rest->copy;

	if (rest->has_copy == 0) {
		return false;
	}
	if (m->bounds.recent &&
	    (d->has_counted != 0 || d->hard.term != copy->hard.term ||
	     d->hard.vote != copy->hard.vote)) {
		return false;
	}
	d->hard = copy->hard;
	d->log = copy->log;
	d->last = copy->last;
	d->commit = copy->commit;
	d->is_restored = 1;
	d->is_old = !m->bounds.recent;
	rest->has_copy = 0;
	memset(&rest->copy, 0, sizeof(rest->copy));
	return true;
}

void rewind_on_commit(struct model *m, const struct raft_event *ev)
{
	if (m->rest.has_copy == 0 || (!m->bounds.expiry && !m->bounds.recent)) {
		return;
	}
	if (m->core->role == RAFT_LEADER) {
		m->rest.disk.has_counted = 1;
	} else if (ev->kind != RAFT_EV_RECV ||
		   ev->recv.msg.commit < m->core->commit) {
		m->rest.disk.has_taken_offer = 1;
	}
}

static bool has_met_all(const struct model *m)
{
	return (uint32_t)__builtin_popcountll(m->rest.met) ==
	       m->bounds.nodes - 1;
}

bool rewind_expire(struct model *m)
{
	const struct disk *d = &m->rest.disk;

	if (!m->bounds.expiry || !has_met_all(m) || d->has_counted != 0 ||
	    d->has_taken_offer != 0) {
		return false;
	}
	m->core->voter_wait.is_over = true;
	return true;
}

uint32_t rewind_known_voters(const struct model *m)
{
	const struct disk *d = &m->rest.disk;

	return m->bounds.nodes -
	       (m->bounds.joined && d->is_restored != 0 && d->last == 0);
}

void rewind_add_change(const struct model *m, struct raft_event *ev,
		       struct raft_change *change)
{
	const struct raft_msg *msg = &ev->recv.msg;

	if (ev->kind == RAFT_EV_LINK) {
		ev->link.greeting.members_index = m->bounds.joined;
	}
	if (m->core->peer_count == m->bounds.nodes ||
	    ev->kind != RAFT_EV_RECV || msg->kind != RAFT_APPEND ||
	    msg->pos.index != 0 || msg->last == 0) {
		return;
	}
	memset(change, 0, sizeof(*change));
	change->index = 1;
	for (raft_id id = 1; id <= m->bounds.nodes; id++) {
		change->members.voters[change->members.voter_count++] = id;
	}
	ev->recv.changes = change;
	ev->recv.change_count = 1;
}

bool rewind_is_connecting(const struct model *m)
{
	return m->bounds.recent && m->rest.disk.is_restored != 0 &&
	       !has_met_all(m);
}

void rewind_greet(struct model *m)
{
	const struct raft *r = m->core;
	struct raft_msg msg = {
		.from = r->config.self,
		.term = r->hard.term,
		.pos = runs_last_pos(&r->runs),
	};

	for (msg.to = 1; msg.to <= m->bounds.nodes; msg.to++) {
		msg.acked_index = raft_acked_index_of(r, msg.to);
		if (msg.to != msg.from) {
			m->sent[m->sent_count++] = packet_add_greeting(
				m, &msg, raft_open_offer(r));
		}
	}
}

bool rewind_accepts(struct model *m, const struct raft_msg *msg)
{
	struct rest *rest = &m->rest;
	uint64_t bit = 1ull << msg->from;
	bool is_met = (rest->met & bit) != 0;

	if (msg->kind != RAFT_MSG_NONE) {
		return (is_met && !rewind_is_connecting(m)) ||
		       rest->disk.is_restored == 0;
	}
	if (rest->disk.is_restored != 0) {
		rest->met |= bit;
	}
	return !is_met;
}

/* --- The cluster ---------------------------------------------------------- */

/* The greetings of a node, as bundles. */
static const struct outcome *greetings(struct model *m, uint32_t site)
{
	uint32_t choice = (uint32_t)CHOICE_GREET << CHOICE_SHIFT;

	return step_outcome(m, step_choice(m, site_at(m, site)->node, choice));
}

/* Deliver a greeting and return the outcome, or nullptr if nothing changes. */
static const struct outcome *receive_greeting(struct model *m, uint32_t site,
					      uint32_t greeting)
{
	size_t count;
	uint32_t packet = bundle_at(m, greeting, &count)[0];
	uint32_t choice = (uint32_t)CHOICE_DELIVER << CHOICE_SHIFT | packet;
	uint32_t number = step_choice(m, site_at(m, site)->node, choice);

	return number != 0 ? step_outcome(m, number) : nullptr;
}

const char *rewind_connect(struct model *m, uint32_t *sites, uint32_t slot)
{
	const struct outcome *heard[NODES_MAX] = {};
	uint32_t i, j;
	size_t size;

	for (i = 0; i < m->bounds.nodes; i++) {
		struct site s = *site_at(m, sites[i]);
		uint32_t greeting = greetings(m, sites[slot])->sent[i];

		if (i == slot) {
			continue;
		}
		sites[slot] = site_add(m, sites[slot],
				       greetings(m, sites[i])->sent[slot]);
		heard[i] = receive_greeting(m, sites[i], greeting);
		if (heard[i] != nullptr && heard[i]->node == BROKEN) {
			return intern_at(&m->bundles, heard[i]->sent[0], &size);
		}
		if (heard[i] != nullptr) {
			s.node = heard[i]->node;
		}
		sites[i] =
			site_of(m, s.node, inbox_without(m, s.inbox, slot + 1));
	}
	for (i = 0; i < m->bounds.nodes; i++) {
		for (j = 0; heard[i] != nullptr && j < m->bounds.nodes; j++) {
			if (heard[i]->sent[j] != 0) {
				sites[j] = site_add(m, sites[j],
						    heard[i]->sent[j]);
			}
		}
	}
	return nullptr;
}
