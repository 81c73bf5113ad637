/* SPDX-License-Identifier: Apache-2.0 */
/* read_lease_grant.c - the leader's side of read leases (read_lease.h).
 *
 * RL5 is a budget, because a limit for one wait would let a reader just below it slow every
 * write. Writers come first, because a refused reader slows only itself. Without the grace,
 * a near reader would lose its lease beside any busy writer. Background entries are free,
 * or a far node would pay for the freeing of files that it has deleted. Debts are not
 * replicated, so an election forgives up to a second for each holder. A lease is never
 * recalled, because a silent holder would still need the wait. */
#include "raft/core/raft_internal.h"

static bool holds(const struct raft *r, const struct read_lease_holder *h)
{
	return r->now < h->until;
}

bool read_lease_grant_is_out(const struct raft *r)
{
	return r->now < r->grants.until;
}

/* --- Waits and debts (RL5, RL6) ------------------------------------------- */

enum { NS_PER_MS = 1000000 };

void read_lease_grant_on_propose(struct raft *r, const struct raft_event *ev)
{
	struct read_lease_writes *w = &r->grants.writes;

	if (ev->propose.is_background) {
		return;
	}
	if (ev->propose.proposer != w->proposer) {
		w->proposer = ev->propose.proposer;
		w->of_others = w->last;
	}
	w->last = runs_last(&r->runs);
}

static void begin_wait(const struct raft *r, const struct read_lease_holder *h,
		       struct read_lease_wait *wait, raft_index index)
{
	if (wait->index == 0 && index > h->revoked) {
		*wait = (struct read_lease_wait){index, r->now};
	}
}

/* A majority has saved the log up to index. */
static void begin_waits(const struct raft *r, struct read_lease_holder *h,
			raft_index index)
{
	const struct read_lease_writes *w = &r->grants.writes;
	raft_index of_others = w->proposer == h->id ? w->of_others : w->last;

	begin_wait(r, h, &h->any, index);
	begin_wait(r, h, &h->others, smaller(index, of_others));
}

static void end_waits(struct read_lease_holder *h)
{
	if (h->revoked >= h->any.index) {
		h->any.index = 0;
	}
	if (h->revoked >= h->others.index) {
		h->others.index = 0;
	}
}

/* RL6: the latest end of a lease for h. */
static raft_ms end_of_waits(const struct raft *r,
			    const struct read_lease_holder *h)
{
	raft_ms lease_ms = r->config.lease_ms;
	raft_ms end = RAFT_NEVER;

	if (h->any.index != 0) {
		end = h->any.since + 2 * lease_ms;
	}
	if (h->others.index != 0) {
		end = smaller(end, h->others.since + lease_ms);
	}
	return end;
}

/* For how long has h delayed others since the debts were last computed? */
static raft_ms delay_of(const struct raft *r, const struct read_lease_holder *h)
{
	raft_ms from = larger(h->others.since + READ_LEASE_GRACE_MS,
			      r->grants.accounted);
	raft_ms to = smaller(r->now, h->until);

	return h->others.index != 0 && to > from ? to - from : 0;
}

/* Writes wait for several holders at the same time, so these share the cost of
 * the longest wait. */
static void charge(struct raft *r)
{
	struct read_lease_grants *g = &r->grants;
	raft_ms longest = 0, sum = 0;

	for (uint32_t i = 0; i < g->count; i++) {
		longest = larger(longest, delay_of(r, &g->holder[i]));
		sum += delay_of(r, &g->holder[i]);
	}
	for (uint32_t i = 0; sum > 0 && i < g->count; i++) {
		g->holder[i].debt_ns +=
			longest * NS_PER_MS / sum * delay_of(r, &g->holder[i]);
	}
}

static uint32_t count_debtors(const struct read_lease_grants *g)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < g->count; i++) {
		count += g->holder[i].debt_ns > 0 ? 1 : 0;
	}
	return count;
}

/* Each debtor gets an equal part of the credit. What one does not need goes to
 * the others. */
static void pay_back(struct read_lease_grants *g, uint64_t credit_ns)
{
	uint32_t debtors;

	while ((debtors = count_debtors(g)) > 0 && credit_ns >= debtors) {
		uint64_t part_ns = credit_ns / debtors;

		for (uint32_t i = 0; i < g->count; i++) {
			uint64_t paid_ns =
				smaller(part_ns, g->holder[i].debt_ns);

			g->holder[i].debt_ns -= paid_ns;
			credit_ns -= paid_ns;
		}
	}
}

/* Bring the debts up to date. Only a report ends a wait, prolongs a lease or
 * asks for one, so this is needed only before a report is handled. */
static void account(struct raft *r)
{
	struct read_lease_grants *g = &r->grants;

	if (r->now > g->accounted) {
		charge(r);
		pay_back(g, (r->now - g->accounted) *
				    (NS_PER_MS / READ_LEASE_SHARE));
		g->accounted = r->now;
	}
}

static bool owes_too_much(const struct raft *r,
			  const struct read_lease_holder *h)
{
	const struct read_lease_grants *g = &r->grants;
	uint64_t allowed_ns = (uint64_t)r->config.lease_ms * NS_PER_MS;
	uint64_t total_ns = 0;

	for (uint32_t i = 0; i < g->count; i++) {
		total_ns += g->holder[i].debt_ns;
	}
	return total_ns > allowed_ns &&
	       h->debt_ns * count_debtors(g) > allowed_ns;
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
		begin_waits(r, h, index);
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

		/* Nothing is committed that a holder has not revoked (RL1). */
		CHECK(!holds(r, h) || r->commit <= h->revoked);
		CHECK(h->until <= r->grants.until);
	}
}

/* --- Reports and grants --------------------------------------------------- */

/* Return the place of the member, or one that is free. nullptr: former members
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
		    members_find(r, g->holder[i].id) == nullptr) {
			return &g->holder[i];
		}
	}
	return g->count < LIMIT_PEERS ? &g->holder[g->count++] : nullptr;
}

/* Return nullptr if the report cannot count yet. */
static struct read_lease_holder *sender_of(struct raft *r,
					   const struct raft_msg *m)
{
	struct read_lease_holder *h = place_of(r, m->from);

	if (h == nullptr || (h->id == m->from && h->start == m->round)) {
		return h;
	}
	if (holds(r, h)) {
		return nullptr; /* another start of that node holds it (RL4) */
	}
	*h = (struct read_lease_holder){
		.id = m->from,
		.start = m->round,
		/* The debt of a node outlasts its start (RL5). */
		.debt_ns = h->id == m->from ? h->debt_ns : 0,
	};
	return h;
}

/* Why may h not have a lease that ends at `until`? */
static enum raft_refusal refusal_of(const struct raft *r,
				    const struct read_lease_holder *h,
				    raft_ms until)
{
	if (owes_too_much(r, h) || end_of_waits(r, h) <= r->now) {
		return RAFT_REFUSAL_DELAY;
	}
	/* No read lease outlasts the leader lease (RL3). */
	if (until <= r->now || transfer_is_on(r)) {
		return RAFT_REFUSAL_LEADER;
	}
	/* It must first revoke what is committed (RL1). */
	if (h->revoked < r->commit) {
		return RAFT_REFUSAL_BEHIND;
	}
	return RAFT_REFUSAL_NONE;
}

static raft_ms end_of_lease(const struct raft *r,
			    const struct read_lease_holder *h)
{
	raft_ms until = r->now + r->config.lease_ms;

	/* It ends with the leader lease at the latest (RL3). */
	until = smaller(until, read_leader_lease_until(r));
	return smaller(until, end_of_waits(r, h));
}

/* From now on, commits wait for h until that time. */
static void begin_or_prolong(struct raft *r, struct read_lease_holder *h,
			     raft_ms until)
{
	if (!holds(r, h)) {
		h->offered = r->early_commit.offered;
	}
	h->until = larger(h->until, until);
	r->grants.until = larger(r->grants.until, until);
}

static void answer(struct raft *r, struct read_lease_holder *h, raft_ms asked)
{
	const struct raft_config *c = &r->config;
	raft_ms until = end_of_lease(r, h);
	struct raft_msg m = {
		.kind = RAFT_READ_LEASE_GRANT,
		.from = c->self,
		.to = h->id,
		.round = h->start,
		.refusal = refusal_of(r, h, until),
	};

	/* The lease binds the leader even if h may not use it yet. Otherwise a
	 * stream of offers would stay ahead of all requests. */
	if (m.refusal == RAFT_REFUSAL_NONE) {
		begin_or_prolong(r, h, until);
		/* Any offer may have been taken (early_commit.c, EC4). */
		if (h->revoked < h->offered) {
			m.refusal = RAFT_REFUSAL_BEHIND;
		}
	}
	/* The lease ends earlier for its holder (RL2). */
	if (m.refusal == RAFT_REFUSAL_NONE) {
		m.time =
			asked + (until - r->now) * c->lease_ms / c->election_ms;
	}
	if (h->id == c->self) {
		read_lease_hold_on_grant(r, &m);
	} else {
		action_send(r, m, 0);
	}
}

void read_lease_grant_on_report(struct raft *r, const struct raft_msg *m)
{
	struct read_lease_holder *h = nullptr;

	if (r->role == RAFT_LEADER && m->pos.term == r->hard.term &&
	    m->pos.index <= runs_last(&r->runs)) {
		account(r);
		h = sender_of(r, m);
	}
	/* A report can only fall if it is late, or if the sender was restored
	 * from an image of its running machine. */
	if (h == nullptr || m->pos.index < h->revoked) {
		r->counters.messages_ignored++;
		return;
	}
	h->revoked = m->pos.index;
	end_waits(h);
	if (m->lease) {
		answer(r, h, m->time);
	}
}

/* The leader lease relies on this node's own vote, too (RL3). The node does not
 * stand either, because its election timeout begins now. */
void read_lease_grant_on_step_down(struct raft *r)
{
	r->quiet_until = larger(r->quiet_until, r->grants.until);
	r->grants = (struct read_lease_grants){};
}
