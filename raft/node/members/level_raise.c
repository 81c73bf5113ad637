/* SPDX-License-Identifier: Apache-2.0 */
/* level_raise.c - raises the level of the cluster (level.h).
 *
 *   V1  A node accepts an entry or a snapshot of a higher level only after its
 *       file `identity` records that level. An older release then refuses the
 *       data directory instead of misreading the log.
 *   V2  A leader raises the level to the highest one that every member,
 *       including learners and invited nodes, has known for
 *       LIMIT_LEVEL_REST_MS. On request it does so at once. It never does so
 *       while the level is held, and not by itself while its owner defers that.
 *   V3  It raises a level below LEVEL_SERVED to that one at once, even if it is
 *       held or a member is away. Every node that may connect knows that level
 *       (founding_check_level()).
 *
 * Every node keeps what its peers have reported, so that the time does not
 * begin again with a new leader. */
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/log.h"
#include "raft/node/node_internal.h"

/* --- What this node accepts (V1) ------------------------------------------ */

static void fail(struct node *n, uint32_t level)
{
	CLEANUP(buffer_deinit) struct buffer line = {};

	buffer_printf(&line,
		      "the cluster is at level %u, which this raftfs does not "
		      "know: install ",
		      (unsigned)level);
	level_needs(level, &line);
	buffer_printf(&line, " on this node and start it again");
	fail_node(n, buffer_text(&line));
}

bool level_raise_admits(struct node *n, uint32_t level)
{
	CLEANUP(buffer_deinit) struct buffer problem = {};
	uint32_t before = n->identity.level;
	int rc;

	if (level <= before) {
		return true;
	}
	if (!levels_has(n->options.levels, level)) {
		fail(n, level);
		return false;
	}
	n->identity.level = level;
	(void)reserve_has(&n->files.reserve, IDENTITY_SAVE_BYTES);
	rc = identity_save(n->files.disk, &n->identity, &problem);
	if (rc != 0) {
		n->identity.level = before;
		log_warn("cannot follow the cluster to level %u yet: %s",
			 (unsigned)level, buffer_text(&problem));
	}
	return rc == 0;
}

bool node_knows_level(const struct node *n, uint32_t level,
		      struct buffer *problem)
{
	if (levels_has(n->options.levels, level)) {
		return true;
	}
	level_needs(level, problem);
	return false;
}

/* --- What the members know (V2) ------------------------------------------- */

/* Return the newest level that the member knows; 0: it has not reported
 * that. */
static uint32_t newest_of(struct node *n, const struct wire_member *m)
{
	const struct peer *p = peers_by_id(n, m->id);

	if (m->id == n->identity.self) {
		return n->options.levels.newest;
	}
	return p != nullptr ? p->levels.newest : 0;
}

/* Return the newest level that all members know. If one has not reported any,
 * that is the level in force. */
static uint32_t known_by_all(struct node *n)
{
	const struct wire_config *c = &n->configs.now;
	uint32_t known = n->options.levels.newest;

	for (size_t i = 0; i < c->count; i++) {
		uint32_t newest = newest_of(n, &c->members[i]);

		known = newest < known ? newest : known;
	}
	return known > c->level ? known : c->level;
}

void level_raise_sweep(struct node *n)
{
	uint32_t known = n->configs.index > 0 ? known_by_all(n) : 0;

	if (known != n->raise.known) {
		n->raise.known = known;
		n->raise.since = clock_ms();
	}
}

void node_defer_level(struct node *n, bool is_deferred)
{
	n->raise.is_deferred = is_deferred;
}

bool level_raise_due(struct node *n, struct wire_config *draft)
{
	const struct wire_config *c = &n->configs.now;
	const struct level_raise *r = &n->raise;

	/* Every node that may connect knows that level (V3). */
	if (c->level < LEVEL_SERVED) {
		*draft = *c;
		draft->level = LEVEL_SERVED;
		return true;
	}
	if (c->held || r->is_deferred || r->known <= c->level ||
	    n->now - r->since < n->options.level_rest_ms) {
		return false;
	}
	*draft = *c;
	/* This may have changed since the last sweep. */
	draft->level = known_by_all(n);
	return draft->level > c->level;
}

/* --- Status --------------------------------------------------------------- */

/* Append the members that do not know the level `wanted`, for example "n2
 * (raftfs 1.0.0), n3 (not heard yet)". */
static void describe_missing(struct node *n, uint32_t wanted,
			     struct buffer *out)
{
	const struct wire_config *c = &n->configs.now;
	const char *separator = "";

	for (size_t i = 0; i < c->count; i++) {
		const struct wire_member *m = &c->members[i];
		const struct peer *p = peers_by_id(n, m->id);
		uint32_t newest = newest_of(n, m);

		if (newest >= wanted) {
			continue;
		}
		buffer_printf(out, "%s%s (", separator, m->name);
		separator = ", ";
		if (m->id == 0) {
			buffer_printf(out, "invited, has not come yet)");
		} else if (newest == 0) {
			buffer_printf(out, "not heard yet)");
		} else {
			buffer_printf(out, "raftfs %s)", p->release);
		}
	}
}

void level_raise_publish(struct node *n, struct node_status *s)
{
	const struct wire_config *c = peers_config(n);
	const struct level_raise *r = &n->raise;
	CLEANUP(buffer_deinit) struct buffer missing = {};
	/* The time begins only at the next sweep. */
	raft_ms waited =
		r->known > n->configs.now.level ? clock_ms() - r->since : 0;

	s->level = c != nullptr ? c->level : 0;
	s->level_newest = n->options.levels.newest;
	s->level_held = c != nullptr && c->held;
	s->level_deferred = r->is_deferred;
	s->level_missing[0] = 0;
	s->level_rest_ms = 0;
	if (n->configs.index == 0 || s->level >= n->options.levels.newest) {
		return;
	}
	if (known_by_all(n) > s->level && waited < n->options.level_rest_ms) {
		s->level_rest_ms = n->options.level_rest_ms - waited;
	}
	describe_missing(n, s->level + 1, &missing);
	(void)snprintf(s->level_missing, sizeof s->level_missing, "%s",
		       buffer_text(&missing));
}

/* --- Requests ------------------------------------------------------------- */

static int raise_now(struct node *n, struct wire_config *draft,
		     struct buffer *problem)
{
	uint32_t known = known_by_all(n);

	draft->held = false;
	draft->level = known;
	if (known > n->configs.now.level || known == n->options.levels.newest) {
		return 0;
	}
	buffer_printf(problem,
		      "the level stays at %u: level %u is not known to ",
		      (unsigned)known, (unsigned)known + 1);
	describe_missing(n, known + 1, problem);
	return STATUS_INVALID;
}

int level_raise_change(struct node *n, const struct wire_change *change,
		       struct wire_config *draft, struct buffer *problem)
{
	*draft = n->configs.now;
	if (change->kind == MEMBER_LEVEL_NOW) {
		return raise_now(n, draft, problem);
	}
	draft->held = change->kind == MEMBER_LEVEL_HOLD;
	return 0;
}
