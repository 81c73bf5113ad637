/* SPDX-License-Identifier: Apache-2.0 */
/* read_lease_grant.c - the leader's side of read leases (read_lease.h). */
#include "raft/raft_internal.h"

static uint64_t larger(uint64_t a, uint64_t b)
{
	return a > b ? a : b;
}

static bool holds(const struct raft *r, const struct read_lease_holder *h)
{
	return r->now < h->until;
}

bool read_lease_grant_is_out(const struct raft *r)
{
	return r->now < r->grants.until;
}

/* --- The visible index ---------------------------------------------------- */

raft_index read_lease_grant_visible(struct raft *r, raft_index index)
{
	raft_index visible = index;

	r->grants.awaited = 0;
	for (uint32_t i = 0; i < r->grants.count; i++) {
		struct read_lease_holder *h = &r->grants.holder[i];

		if (!holds(r, h) || h->revoked >= index) {
			continue;
		}
		visible = smaller(visible, h->revoked);
		r->grants.awaited = index;
		if (h->owed == 0) {
			h->owed = index;
			h->owed_since = r->now;
		}
	}
	return visible;
}

raft_index read_lease_grant_revoked_by_others(const struct raft *r, raft_id id)
{
	raft_index revoked = RAFT_NEVER;

	for (uint32_t i = 0; i < r->grants.count; i++) {
		const struct read_lease_holder *h = &r->grants.holder[i];

		if (h->id != id && holds(r, h)) {
			revoked = smaller(revoked, h->revoked);
		}
	}
	return revoked;
}

uint64_t read_lease_grant_start_of(const struct raft *r, raft_id id)
{
	for (uint32_t i = 0; i < r->grants.count; i++) {
		const struct read_lease_holder *h = &r->grants.holder[i];

		if (h->id == id && holds(r, h)) {
			return h->start;
		}
	}
	return 0;
}

/* A report may have come, or a lease may have ended. */
void read_lease_grant_on_clock(struct raft *r)
{
	if (r->grants.awaited != 0) {
		commit_count(r);
	}
}

raft_ms read_lease_grant_deadline(const struct raft *r)
{
	raft_ms due = RAFT_NEVER;

	for (uint32_t i = 0; i < r->grants.count; i++) {
		const struct read_lease_holder *h = &r->grants.holder[i];

		if (holds(r, h) && h->revoked < r->grants.awaited) {
			due = smaller(due, h->until);
		}
	}
	return due;
}

void read_lease_grant_check(const struct raft *r)
{
	CHECK(r->role == RAFT_LEADER || r->grants.count == 0);
	for (uint32_t i = 0; i < r->grants.count; i++) {
		const struct read_lease_holder *h = &r->grants.holder[i];

		CHECK(!holds(r, h) || r->commit <= h->revoked); /* RL1 */
		CHECK(h->until <= r->grants.until);
	}
}

/* --- Reports and grants --------------------------------------------------- */

/* Return the place of the member, or one that is free. NULL: former members
 * still fill the table. */
static struct read_lease_holder *place_of(struct raft *r, raft_id id)
{
	struct read_lease_grants *g = &r->grants;

	for (uint32_t i = 0; i < g->count; i++) {
		if (g->holder[i].id == id) {
			return &g->holder[i];
		}
	}
	for (uint32_t i = 0; i < g->count; i++) {
		if (!holds(r, &g->holder[i]) &&
		    members_find(r, g->holder[i].id) == NULL) {
			return &g->holder[i];
		}
	}
	return g->count < LIMIT_PEERS ? &g->holder[g->count++] : NULL;
}

/* Return NULL if the report cannot count yet. */
static struct read_lease_holder *sender_of(struct raft *r,
					   const struct raft_msg *m)
{
	struct read_lease_holder *h = place_of(r, m->from);

	if (h == NULL || (h->id == m->from && h->start == m->round)) {
		return h;
	}
	if (holds(r, h)) {
		return NULL; /* RL4 */
	}
	*h = (struct read_lease_holder){.id = m->from, .start = m->round};
	return h;
}

/* RL5 */
static void check_delay(const struct raft *r, struct read_lease_holder *h)
{
	raft_ms heartbeat_ms = r->config.heartbeat_ms;

	if (h->owed != 0 && r->now - h->owed_since >= heartbeat_ms / 2) {
		h->refused_until = smaller(r->now, h->until) +
				   READ_LEASE_PAUSE_HEARTBEATS * heartbeat_ms;
	}
	if (h->revoked >= h->owed) {
		h->owed = 0;
	}
}

static void grant(struct raft *r, struct read_lease_holder *h, raft_ms asked)
{
	const struct raft_config *c = &r->config;
	raft_ms until =
		smaller(read_leader_lease_until(r), r->now + c->lease_ms);
	struct raft_msg m = {
		.kind = RAFT_READ_LEASE_GRANT,
		.from = c->self,
		.to = h->id,
		.round = h->start,
	};

	if (until <= r->now || transfer_is_on(r) || /* RL3 */
	    h->revoked < r->commit || r->now < h->refused_until) {
		return;
	}
	if (!holds(r, h)) {
		h->offered = r->offered;
	}
	h->until = larger(h->until, until);
	r->grants.until = larger(r->grants.until, until);
	/* The lease binds the leader already. Otherwise a stream of offers would
	 * stay ahead of all requests. */
	if (h->revoked < h->offered) {
		return; /* early_commit.c, EC4 */
	}
	/* RL2 */
	m.time = asked + (until - r->now) * c->lease_ms / c->election_ms;
	if (h->id == c->self) {
		read_lease_hold_on_grant(r, &m);
	} else {
		action_send(r, m, 0);
	}
}

void read_lease_grant_on_report(struct raft *r, const struct raft_msg *m)
{
	bool is_of_this_log = r->role == RAFT_LEADER &&
			      m->pos.term == r->hard.term &&
			      m->pos.index <= runs_last(&r->runs);
	struct read_lease_holder *h = is_of_this_log ? sender_of(r, m) : NULL;

	/* A report can only fall if it is late, or if the sender was restored
	 * from an image of its running machine. */
	if (h == NULL || m->pos.index < h->revoked) {
		r->counters.messages_ignored++;
		return;
	}
	h->revoked = m->pos.index;
	check_delay(r, h);
	if (m->lease) {
		grant(r, h, m->time);
	}
}

/* The leader lease relies on this node's own vote, too (RL3). The node does not
 * stand either, because its election timeout begins now. */
void read_lease_grant_on_step_down(struct raft *r)
{
	r->quiet_until = larger(r->quiet_until, r->grants.until);
	r->grants = (struct read_lease_grants){0};
}
