/* SPDX-License-Identifier: Apache-2.0 */
/* log_configurations.c - passes the configurations in the log to the core, and
 * follows them.
 *
 *   entries -> log_configurations_receive() -> the core
 *                                                 |
 *       configs <- log_configurations_saved() <---+
 *             links are adapted <- DO_MEMBERS <---'
 *
 *   M1  After each step, n->configs.now is the configuration that the core has
 *       in force.
 *   M2  At the start, the configurations are the two newest ones of the log,
 *       completed from the state. */
#include "base/log.h"
#include "raft/node/node_internal.h"

/* Convert the payload of an ENTRY_MEMBERS for the core. False: it does not
 * decode. */
static bool parse(struct node *n, struct bytes data,
		  struct raft_members *members)
{
	if (wire_decode_config(data, &n->scratch.parsed) != 0) {
		return false;
	}
	config_members(&n->scratch.parsed, members);
	return true;
}

/* --- The start ------------------------------------------------------------ */

static int append_of_log(struct node *n, raft_index index,
			 struct buffer *problem)
{
	struct entry *e = nullptr;
	int rc = log_read(n->log, index, &e);

	if (rc == 0) {
		rc = wire_decode_config(entry_bytes(e), &n->scratch.parsed);
		rc = rc != 0 ? STATUS_CORRUPT : 0;
	}
	if (rc == 0) {
		configs_append(&n->configs, index, &n->scratch.parsed);
	} else {
		buffer_printf(problem,
			      "the log's configuration at index %llu cannot be "
			      "read: %s",
			      (unsigned long long)index, status_text(rc));
	}
	entry_unref(e);
	return rc;
}

int log_configurations_open(struct node *n, struct buffer *problem)
{
	raft_index now = log_find(n->log, ENTRY_MEMBERS, UINT64_MAX);
	raft_index before = now > 0 ? log_find(n->log, ENTRY_MEMBERS, now) : 0;
	int rc = 0;

	configs_reset(&n->configs, 0, nullptr);
	if (before > 0) {
		rc = append_of_log(n, before, problem);
	}
	if (rc == 0 && now > 0) {
		rc = append_of_log(n, now, problem);
	}
	return rc;
}

int log_configurations_start(struct node *n, const struct node_state *state)
{
	struct configs *c = &n->configs;
	bool wanted = c->index == 0 ||
		      (c->before_index == 0 && state->members_index < c->index);

	if (state->members_index == 0 || !wanted) {
		return 0;
	}
	if (wire_decode_config(state->members, &n->scratch.parsed) != 0) {
		return STATUS_CORRUPT;
	}
	if (c->index == 0) {
		configs_reset(c, state->members_index, &n->scratch.parsed);
	} else {
		c->before_index = state->members_index;
		c->before = n->scratch.parsed;
	}
	return 0;
}

bool node_is_alone(const struct node *n, const struct node_state *state)
{
	const struct wire_config *c = peers_config(n);
	struct wire_config of_state;
	struct raft_members members;

	if (n->configs.index < state->members_index) {
		if (wire_decode_config(state->members, &of_state) != 0) {
			return false;
		}
		c = &of_state;
	}
	if (c == nullptr) {
		return false;
	}
	config_members(c, &members);
	return members.voter_count == 1 && members.outgoing_count == 0 &&
	       members.voters[0] == n->identity.self;
}

void log_configurations_boot(const struct node *n, struct raft_boot *boot)
{
	const struct configs *c = &n->configs;

	boot->members_index = c->index;
	boot->before.index = c->before_index;
	if (c->index > 0) {
		config_members(&c->now, &boot->members);
		boot->read_leases = true;
	}
	if (c->before_index > 0) {
		config_members(&c->before, &boot->before.members);
	}
}

/* --- Entries -------------------------------------------------------------- */

/* Leave the entries from the i-th on to a later message. */
static void leave_from(struct wire_message *m, struct raft_event *ev, size_t i)
{
	m->count = i;
	m->core.last = m->core.pos.index + i;
	ev->recv.msg.last = m->core.last;
}

bool log_configurations_receive(struct node *n, struct raft_event *ev)
{
	struct wire_message *m = &n->scratch.message;
	size_t count = 0;

	for (size_t i = 0; i < m->count; i++) {
		struct raft_change *change = &n->scratch.changes[count];

		if (m->entries[i].kind != ENTRY_MEMBERS) {
			continue;
		}
		if (count == CHANGES_MAX) {
			leave_from(m, ev, i);
			break;
		}
		if (!parse(n, m->entries[i].data, &change->members)) {
			return false;
		}
		if (!level_raise_admits(n, n->scratch.parsed.level)) {
			leave_from(m, ev, i);
			break;
		}
		change->index = m->core.pos.index + 1 + i;
		count++;
	}
	ev->recv.changes = n->scratch.changes;
	ev->recv.change_count = count;
	return true;
}

/* Save whether there are other voters, before the save that brings the change.
 * So a damaged node always knows whether it can be repaired. */
static void save_has_other_voters(struct node *n)
{
	bool others = atomic_load(&n->repair.has_other_voters);

	log_configurations_count_voters(n);
	if (others != atomic_load(&n->repair.has_other_voters)) {
		saver_others(n->saver, !others);
	}
}

void log_configurations_saved(struct node *n, raft_index keep,
			      struct entry *const *entries, size_t count)
{
	configs_truncate(&n->configs, keep);
	for (size_t i = 0; i < count; i++) {
		if (entries[i]->kind == ENTRY_MEMBERS) {
			/* It was decoded when it was received, or made here. */
			CHECK(wire_decode_config(entry_bytes(entries[i]),
						 &n->scratch.parsed) == 0);
			configs_append(&n->configs, entries[i]->index,
				       &n->scratch.parsed);
		}
	}
	save_has_other_voters(n);
}

void log_configurations_loaded(struct node *n, raft_index index,
			       struct bytes record)
{
	/* It was decoded when it was received. */
	CHECK(wire_decode_config(record, &n->scratch.parsed) == 0);
	configs_reset(&n->configs, index, &n->scratch.parsed);
}

void log_configurations_enforced(struct node *n, raft_index index)
{
	/* It is the core's configuration (M1). */
	CHECK(index == n->configs.index);
	n->links.outdated = true;
	save_has_other_voters(n); /* after a snapshot was loaded */
}

raft_index log_configurations_committed(const struct node *n)
{
	return n->raft.members_committed ? n->configs.index
					 : n->configs.before_index;
}

void log_configurations_count_voters(struct node *n)
{
	const struct configs *c = &n->configs;
	bool others = false;

	for (size_t i = 0; i < c->now.count; i++) {
		const struct wire_member *m = &c->now.members[i];

		others = others || (m->id != n->identity.self &&
				    (m->standing == WIRE_VOTER ||
				     m->standing == WIRE_INCOMING ||
				     m->standing == WIRE_OUTGOING));
	}
	/* Otherwise the node is joining or being repaired. */
	if (c->index > 0) {
		atomic_store(&n->repair.has_other_voters, others);
	}
}
