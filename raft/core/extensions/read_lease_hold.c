/* SPDX-License-Identifier: Apache-2.0 */
/* read_lease_hold.c - the holder's side of read leases (read_lease.h).
 *
 * Each request is also a report, so a report that is lost is repeated with the
 * next request. Requests need no timer: each heartbeat causes a step. */
#include "raft/core/raft_internal.h"

static bool can_report(const struct raft *r)
{
	return r->leader != 0 && r->read_lease.revoked.term == r->hard.term &&
	       !snapshot_is_loading(r);
}

static bool owes_report(const struct raft *r)
{
	return can_report(r) && r->now < r->read_lease.binds_until &&
	       r->read_lease.reported < r->read_lease.revoked.index;
}

void read_lease_hold_on_event(struct raft *r, const struct raft_event *ev)
{
	if (!owes_report(r)) {
		r->read_lease.report_due = r->now + READ_LEASE_REPORT_MS;
	}
	r->read_lease.wanted = ev->read_lease.wanted;
	if (ev->read_lease.revoked) {
		r->read_lease.revoked = runs_last_pos(&r->runs);
	}
}

void read_lease_hold_on_grant(struct raft *r, const struct raft_msg *m)
{
	raft_ms latest = r->now + r->config.lease_ms;

	if (m->from != r->leader || m->round != r->read_lease.start ||
	    m->time > latest || !can_report(r)) {
		r->counters.messages_ignored++;
		return;
	}
	r->read_lease.refusal = m->refusal;
	r->read_lease.binds_until = latest;
	if (m->time > r->read_lease.until) {
		r->read_lease.until = m->time;
	}
}

void read_lease_hold_end(struct raft *r)
{
	r->read_lease.until = 0;
	r->read_lease.binds_until = 0;
	r->read_lease.reported = 0;
	r->read_lease.refusal = RAFT_REFUSAL_NONE;
}

static void report(struct raft *r, bool asks)
{
	struct raft_msg m = {
		.kind = RAFT_READ_LEASE_REPORT,
		.from = r->config.self,
		.to = r->leader,
		.pos = r->read_lease.revoked,
		.round = r->read_lease.start,
		.lease = asks,
		.time = asks ? r->now : 0,
	};

	r->read_lease.reported = m.pos.index;
	if (r->role == RAFT_LEADER) {
		read_lease_grant_on_report(r, &m);
	} else {
		action_send(r, m, 0);
	}
}

void read_lease_hold_flush(struct raft *r)
{
	struct read_lease_held *h = &r->read_lease;

	if (h->wanted && can_report(r) && r->now >= h->ask_due) {
		h->ask_due = r->now + r->config.heartbeat_ms / 2;
		/* The grant binds this node even if it is lost. */
		h->binds_until = r->now + r->config.lease_ms;
		report(r, true);
	} else if (owes_report(r) &&
		   (r->role == RAFT_LEADER || r->saves.index > h->reported ||
		    r->now >= h->report_due)) {
		report(r, false);
	}
}

raft_ms read_lease_hold_deadline(const struct raft *r)
{
	return owes_report(r) ? r->read_lease.report_due : RAFT_NEVER;
}
