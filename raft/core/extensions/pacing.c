/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/core/raft_internal.h"

/* A member on a full link may not reply for some election timeouts. */
enum { SILENT_TIMEOUTS = 4 };

/* --- What may be in flight ------------------------------------------------ */

/* Is the amount in flight to p limited by what its link carries? That needs the
 * sizes of the entries. */
static bool is_measured(const struct raft *r, const struct raft_progress *p)
{
	raft_index before =
		p->state == PROGRESS_REPLICATE ? p->match : p->next - 1;

	return r->config.adapts && before >= r->sizes.low;
}

uint64_t pacing_bound(const struct raft *r, const struct raft_progress *p)
{
	uint64_t bound = r->config.inflight_bytes;

	if (r->config.inflight_all_bytes > 0) {
		bound = smaller(bound,
				r->config.inflight_all_bytes / r->peer_count);
	}
	if (is_measured(r, p)) {
		bound = smaller(bound, flight_limit(&p->pacing.flight, r->now));
	}
	return bound;
}

/* An empty append never waits for long behind a probe, see pacing_probes_first().
 *
 * References count with the size of their payload, so they make a link look faster than it
 * is. The limit may grow with them, because the bulk queue paces the real bytes. But it then
 * does not tell how long other entries take. */
bool pacing_is_long(const struct raft *r, const struct raft_progress *p)
{
	return is_measured(r, p) &&
	       (flight_is_long(&p->pacing.flight, p->window.bytes, r->now) ||
		(p->pacing.gets_references &&
		 p->window.bytes > FLIGHT_LEAST_BYTES));
}

static uint32_t slack_ms(const struct raft *r)
{
	return r->config.election_ms / 4;
}

/* It takes several messages to reach the bound, so that answers come in between. */
uint64_t pacing_message_bytes(const struct raft *r,
			      const struct raft_progress *p, uint64_t bound)
{
	return is_measured(r, p)
		       ? smaller(r->config.message_bytes, bound / BURST_MAX)
		       : r->config.message_bytes;
}

bool pacing_probes_first(const struct raft *r, const struct raft_progress *p,
			 uint64_t bytes)
{
	return p->state == PROGRESS_PROBE && is_measured(r, p) &&
	       bytes > FLIGHT_LEAST_BYTES;
}

void pacing_on_reply(struct raft *r, struct raft_progress *p,
		     const struct raft_msg *m, bool is_first)
{
	if (!r->config.adapts) {
		return;
	}
	p->pacing.gets_references = m->gets_references;
	if (!m->reject && m->last >= p->pacing.mark_index) {
		flight_arrived(&p->pacing.flight, slack_ms(r), r->now);
	}
	if (is_first && p->window.bytes == 0 && p->round_sent != 0) {
		flight_trip(&p->pacing.flight, r->now - p->round_sent);
	}
}

/* sizes_sum() would visit the whole backlog. */
static bool lacks_more_than(const struct raft *r, const struct raft_progress *p,
			    raft_index index, uint64_t bytes)
{
	uint64_t lacked = 0;

	while (--index > p->match && lacked <= bytes) {
		lacked += sizes_at(&r->sizes, index);
	}
	return lacked > bytes;
}

bool raft_has_lagging_member(const struct raft *r, raft_id except,
			     raft_index index, uint64_t bytes)
{
	if (r->role != RAFT_LEADER) {
		return false;
	}
	for (const struct raft_progress *p = r->peer;
	     p < r->peer + r->peer_count; p++) {
		if (p->id != except && !members_is_self(r, p) &&
		    p->state != PROGRESS_PROBE &&
		    r->now < p->replied +
				     SILENT_TIMEOUTS *
					     (raft_ms)r->config.election_ms &&
		    lacks_more_than(r, p, index, bytes)) {
			return true;
		}
	}
	return false;
}

/* --- Heartbeats beside entries -------------------------------------------- */

/* The highest commit index that p can use before more entries arrive. */
static raft_index commit_ahead(const struct raft *r,
			       const struct raft_progress *p)
{
	return smaller(r->commit, p->match);
}

/* Send an empty append that may overtake the entries in flight. So it must not
 * refer to any of them. */
static void send_ahead(struct raft *r, struct raft_progress *p)
{
	raft_index at = p->match >= r->runs.base.index ? p->match : 0;

	replicate_send_empty(r, p, at, true);
	p->told = commit_ahead(r, p);
}

/* Send the mark (flight.h), whose answer shows that all entries before it have
 * arrived. Another one for the same entries is sent only after election_ms, in
 * case the first is lost. */
static void send_mark(struct raft *r, struct raft_progress *p)
{
	if (p->pacing.flight.marked_bytes == 0 &&
	    p->pacing.mark_index != p->next - 1) {
		flight_mark(&p->pacing.flight, p->window.bytes, r->now);
		p->pacing.mark_index = p->next - 1;
	} else if (r->now < p->pacing.mark_due) {
		return;
	}
	replicate_send_heartbeat(r, p);
	p->pacing.mark_due = r->now + r->config.election_ms;
}

raft_index pacing_usable_commit(const struct raft *r,
				const struct raft_progress *p)
{
	return pacing_is_long(r, p) ? commit_ahead(r, p) : r->commit;
}

void pacing_send_empty(struct raft *r, struct raft_progress *p, bool is_wanted)
{
	if (is_wanted) {
		send_ahead(r, p);
	}
	send_mark(r, p);
}

/* --- The grace period ----------------------------------------------------- */

void pacing_on_data_arrived(struct raft *r, raft_id peer, raft_ms when)
{
	struct raft_progress *p = members_find(r, peer);

	/* The member may be in a later term already, so the leader's grace period is short. */
	if (r->role == RAFT_LEADER && p != nullptr) {
		p->pacing.data_arrived = smaller(
			when, p->heard + 3 * (raft_ms)r->config.election_ms);
	}
	/* The driver limits that of a follower. */
	if (r->role == RAFT_FOLLOWER && r->leader == peer) {
		election_delay(r);
	}
}

raft_ms pacing_heard(const struct raft_progress *p)
{
	return p->heard > p->pacing.data_arrived ? p->heard
						 : p->pacing.data_arrived;
}
