/* SPDX-License-Identifier: Apache-2.0 */
/* marks.c - marks the members that should not lead.
 *
 * A mark is a part of the configuration. A command sets or removes it. A node
 * can also ask for it in its HELLO:
 *
 *   MK1  The leader marks every connected member that asks for it, and refuses
 *        to unmark such a member. A mark stays when the member stops asking.
 *        If an unmark won, any restart of the member would undo it unnoticed.
 *
 * A marked voter stands late (raft/core/election.c) and is the last choice for a
 * transfer (raft/core/transfer.c). If it leads, the client has it hand over. */
#include <string.h>

#include "raft/node/node_internal.h"

void marks_init(struct node *n, const struct node_config *config)
{
	n->options.avoids_leading = config->avoids_leading;
	for (size_t i = 0; i < n->options.founder_count; i++) {
		struct wire_member *m = &n->options.founders[i];

		m->avoids_leading = config->avoids_leading &&
				    strcmp(m->name, config->name) == 0;
	}
}

static bool asks_for_mark(struct node *n, const struct wire_member *m)
{
	const struct peer *p = peers_by_id(n, m->id);

	return m->id == n->identity.self
		       ? n->options.avoids_leading
		       : p != nullptr && p->in != nullptr && p->asks_for_mark;
}

bool marks_due(struct node *n, struct wire_config *draft)
{
	const struct wire_config *c = &n->configs.now;

	for (size_t i = 0; i < c->count; i++) {
		if (!c->members[i].avoids_leading &&
		    asks_for_mark(n, &c->members[i])) {
			*draft = *c;
			draft->members[i].avoids_leading = true;
			return true;
		}
	}
	return false;
}

/* --- Requests ------------------------------------------------------------- */

/* Return an unmarked voter that leads or could take over; nullptr: none. */
static const struct wire_member *find_unmarked(const struct node *n)
{
	const struct wire_config *c = &n->configs.now;

	for (size_t i = 0; i < c->count; i++) {
		const struct wire_member *m = &c->members[i];

		if (config_votes_new(m) && !m->avoids_leading &&
		    (m->id == n->identity.self ||
		     leader_members_keeps_up(n, m->id))) {
			return m;
		}
	}
	return nullptr;
}

/* A marked target would only hand over again. */
static int check_transfer(const struct node *n, const struct wire_member *to,
			  struct buffer *problem)
{
	const struct wire_member *other = find_unmarked(n);

	if (!to->avoids_leading || !config_votes_new(to) ||
	    to->id == n->identity.self || other == nullptr) {
		return 0;
	}
	buffer_printf(problem,
		      "%s should not lead while %s can: run raftfsctl member "
		      "unmark %s first",
		      to->name, other->name, to->name);
	return STATUS_INVALID;
}

int marks_check(struct node *n, const struct wire_change *change,
		struct buffer *problem)
{
	const struct wire_config *c = &n->configs.now;
	const struct wire_member *m = config_named(c, change->name);

	if (m != nullptr && change->kind == MEMBER_TRANSFER) {
		return check_transfer(n, m, problem);
	}
	if (m != nullptr && change->kind == MEMBER_UNMARK &&
	    asks_for_mark(n, m)) {
		buffer_printf(problem,
			      "%s runs with --avoid-leading: restart it "
			      "without that option first",
			      m->name);
		return STATUS_INVALID; /* the member asks for its mark (MK1) */
	}
	return 0;
}
