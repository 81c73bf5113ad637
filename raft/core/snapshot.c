/* SPDX-License-Identifier: Apache-2.0 */
/* snapshot.c - sends a member the state instead of old entries (Raft paper,
 * section 7).
 *
 * Leader: if the log no longer has the next entry for a member, the core asks
 * the driver to send a snapshot. It does not ask again before that has
 * ended, nor for election_ms after a failure, nor while the member is silent.
 * After success it probes at the end of the snapshot. If the log no longer
 * reaches back to there, the member gets another snapshot (tests/PITFALLS.md,
 * 51).
 *
 * Follower: the driver passes a snapshot only once it is complete and verified.
 * Like an append, it is accepted only from the leader of the newest term. If
 * the log has the snapshot's last entry, or has committed beyond it, nothing is
 * replaced (pitfall 49). Otherwise the whole log is discarded, because it
 * contradicts the snapshot or ends before it (pitfall 48). The configurations
 * in that log are discarded with it (pitfall 35).
 *
 * The driver replaces the state and the log between LOAD_SNAP, which waits for
 * all saves, and SNAP_LOADED. In that time the core must save nothing: no vote,
 * no entry and no higher term (pitfall 54). So it does not stand for election
 * either. It still listens to its leader. */
#include "raft/core/raft_internal.h"

bool snapshot_is_loading(const struct raft *r)
{
	return r->loading.index != 0;
}

/* --- The leader's side ---------------------------------------------------- */

void snapshot_offer(struct raft *r, struct raft_progress *p)
{
	raft_ms alive = p->replied > p->heard ? p->replied : p->heard;

	if (p->sending || r->now < p->send_due ||
	    r->now >= alive + r->config.election_ms) {
		return;
	}
	p->sending = true;
	action_add(r, RAFT_DO_SEND_SNAP, 0)->send_snap.to = p->id;
}

void snapshot_on_sent(struct raft *r, const struct raft_event *ev)
{
	struct raft_progress *p = members_find(r, ev->snap_sent.peer);

	/* It was sent in an earlier term, or to a former member. */
	if (r->role != RAFT_LEADER || p == nullptr || !p->sending) {
		return;
	}
	p->sending = false;
	p->send_due = r->now + r->config.election_ms;
	if (!ev->snap_sent.ok) {
		return;
	}
	CHECK(ev->snap_sent.index <= r->applying); /* it is of this state */
	p->send_due = r->now;
	progress_installed(p, ev->snap_sent.index);
}

/* --- The follower's side -------------------------------------------------- */

static bool is_plausible(const struct raft_event *ev)
{
	struct raft_pos pos = ev->snap_received.pos;
	const struct raft_change *change = ev->snap_received.change;

	return ev->snap_received.from != 0 && pos.index > 0 && pos.term > 0 &&
	       pos.term <= ev->snap_received.term &&
	       change->index <= pos.index &&
	       members_are_valid(&change->members);
}

static void load(struct raft *r, struct raft_pos pos,
		 const struct raft_change *change)
{
	r->loading = pos;
	r->loading_change = *change;
	action_add(r, RAFT_DO_LOAD_SNAP, save_of_all(r))->load_snap.pos = pos;
}

int snapshot_on_received(struct raft *r, const struct raft_event *ev)
{
	struct raft_pos pos = ev->snap_received.pos;
	raft_id from = ev->snap_received.from;

	if (!is_plausible(ev)) {
		return STATUS_INVALID;
	}
	if (snapshot_is_loading(r)) {
		return STATUS_PENDING;
	}
	if (ev->snap_received.term < r->hard.term || r->role == RAFT_LEADER ||
	    (ev->snap_received.term == r->hard.term && r->leader != 0 &&
	     r->leader != from) ||
	    ev->snap_received.term < voter_wait_forgotten_term(r) ||
	    divergence_refuses_snapshot(r, ev)) {
		return STATUS_NOT_LEADER;
	}
	election_hear(r, ev->snap_received.term, from);

	if (pos.index <= r->commit) {
		return 0; /* pitfall 49 */
	}
	if (runs_term(&r->runs, pos.index) == pos.term) {
		commit_advance(r, pos.index);
	} else {
		load(r, pos, ev->snap_received.change);
	}
	return 0;
}

void snapshot_on_loaded(struct raft *r, struct raft_pos pos)
{
	CHECK(pos.index == r->loading.index && pos.term == r->loading.term);

	acked_index_before_truncation(r);
	runs_init(&r->runs, pos);
	sizes_init(&r->sizes, pos.index);
	save_reset(r);
	r->commit = pos.index;
	r->applying = pos.index;
	r->applied = pos.index;
	members_load(r, &r->loading_change);
	r->loading = (struct raft_pos){};
	r->loading_change = (struct raft_change){};
	election_delay(r);
}
