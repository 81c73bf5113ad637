/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/leadership/successor.h"

#include <sys/param.h>

#include "kv/kv_internal.h"

enum {
	REPORT_AGE_MS = 1000, /* an older keep-alive does not count for SU1 */
	SILENT_MS = 1500,     /* a member has missed three pings */
};

static const struct node_member *member_of(const struct node_status *s,
					   raft_id id)
{
	for (size_t i = 0; id != 0 && i < s->member_count; i++) {
		if (s->members[i].id == id) {
			return &s->members[i];
		}
	}
	return nullptr;
}

static bool is_marked(const struct node_status *s, raft_id id)
{
	const struct node_member *m = member_of(s, id);

	return m != nullptr && m->avoids_leading;
}

/* --- A voter's side ------------------------------------------------------- */

/* Would a majority vote for this node? A candidate that fails has deposed the
 * leader all the same. */
static bool reaches_majority(const struct node_status *s, uint64_t now_ms)
{
	size_t voters = 0;
	size_t reached = 0;

	for (size_t i = 0; i < s->member_count; i++) {
		const struct node_member *m = &s->members[i];

		voters += m->voter;
		reached += m->voter && m->connected && !m->repairing &&
			   !m->has_diverged &&
			   kv_elapsed(m->heard, now_ms) < SILENT_MS;
	}
	return 2 * reached > voters;
}

/* Would this node give the leadership up again at once? */
static bool would_resign(const struct kv *kv, const struct node_status *s)
{
	return kv->space.is_low || s->raft.disk_stalled || kv->closing ||
	       atomic_load(&kv->read_lease.is_declined) ||
	       verifier_doubts_own_state(kv);
}

void successor_tick(struct kv *kv, const struct node_status *s, uint64_t now_ms)
{
	const struct node_member *self = member_of(s, s->raft.self);
	struct successor *own = &kv->successor;
	bool could_lead = own->can_lead;
	bool is_wanted = self != nullptr && self->voter &&
			 !self->avoids_leading && is_marked(s, kv->leader);

	own->can_lead = is_wanted && !s->raft.repairing &&
			!s->raft.awaits_voters && !would_resign(kv, s) &&
			reaches_majority(s, now_ms);
	if (own->can_lead != could_lead) {
		kv->session.is_alive_urgent = true;
	}
}

/* --- Attempts (SU2) ------------------------------------------------------- */

static const struct keepalives_entry *report_of(const struct kv *kv, raft_id id)
{
	return keepalives_last_report(&kv->keepalives, id);
}

/* Return the slot of that voter, or else the one that was used longest ago. */
static size_t slot_of(const struct successor *own, raft_id id)
{
	size_t oldest = 0;

	for (size_t i = 0; i < COUNT_OF(own->attempts); i++) {
		if (own->attempts[i].to == id) {
			return i;
		}
		if (own->attempts[i].at_ms < own->attempts[oldest].at_ms) {
			oldest = i;
		}
	}
	return oldest;
}

static bool is_of(const struct successor_attempt *a,
		  const struct keepalives_entry *report)
{
	return a->to == report->node && a->session == report->session;
}

static bool is_due(const struct successor *own,
		   const struct keepalives_entry *report, uint64_t now_ms)
{
	const struct successor_attempt *a =
		&own->attempts[slot_of(own, report->node)];

	return !is_of(a, report) || kv_elapsed(a->at_ms, now_ms) >= a->pause_ms;
}

void successor_note_attempt(struct kv *kv, raft_id to, uint64_t now_ms)
{
	struct successor *own = &kv->successor;
	struct successor_attempt *a = &own->attempts[slot_of(own, to)];
	const struct keepalives_entry *report = report_of(kv, to);

	a->pause_ms = is_of(a, report) ? MIN(2 * a->pause_ms,
					     (uint64_t)SUCCESSOR_PAUSE_MS_MAX)
				       : SUCCESSOR_PAUSE_MS;
	a->to = to;
	a->session = report->session;
	a->at_ms = now_ms;
}

static void forget_attempts(struct successor *own, raft_id id)
{
	struct successor_attempt *a = &own->attempts[slot_of(own, id)];

	if (a->to == id) {
		*a = (struct successor_attempt){};
	}
}

void successor_on_leader(struct kv *kv, raft_id leader)
{
	forget_attempts(&kv->successor, leader);
}

/* --- The leader's choice -------------------------------------------------- */

/* Return the report of another voter with free space, if it is not older than
 * age_ms; else nullptr. */
static const struct keepalives_entry *
report_with_space(const struct kv *kv, const struct node_member *m,
		  uint64_t now_ms, uint64_t age_ms)
{
	const struct keepalives_entry *report =
		m->voter && m->id != kv->identity.self ? report_of(kv, m->id)
						       : nullptr;

	return report != nullptr && !report->low &&
			       kv_elapsed(report->heard_ms, now_ms) <= age_ms
		       ? report
		       : nullptr;
}

static bool is_preferred(const struct kv *kv, const struct node_member *m,
			 const struct keepalives_entry *report, uint64_t now_ms)
{
	return !m->avoids_leading && m->keeps_up &&
	       is_due(&kv->successor, report, now_ms);
}

raft_id successor_with_space(const struct kv *kv, const struct node_status *s,
			     uint64_t now_ms)
{
	const struct keepalives_entry *best = nullptr;
	bool is_best_preferred = false;

	for (size_t i = 0; i < s->member_count; i++) {
		const struct node_member *m = &s->members[i];
		const struct keepalives_entry *report =
			report_with_space(kv, m, now_ms, kv->session_ms / 2);
		bool preferred = report != nullptr &&
				 is_preferred(kv, m, report, now_ms);

		if (report != nullptr &&
		    (best == nullptr ||
		     (preferred != is_best_preferred
			      ? preferred
			      : report->applied > best->applied))) {
			best = report;
			is_best_preferred = preferred;
		}
	}
	return best != nullptr ? best->node : 0;
}

static raft_id find_volunteer(struct kv *kv, const struct node_status *s,
			      uint64_t now_ms)
{
	const struct keepalives_entry *best = nullptr;

	for (size_t i = 0; i < s->member_count; i++) {
		const struct node_member *m = &s->members[i];
		const struct keepalives_entry *report =
			report_with_space(kv, m, now_ms, REPORT_AGE_MS);

		if (report != nullptr && !report->can_lead) {
			forget_attempts(&kv->successor, m->id);
		} else if (report != nullptr &&
			   is_preferred(kv, m, report, now_ms) &&
			   (best == nullptr ||
			    report->applied > best->applied)) {
			best = report;
		}
	}
	return best != nullptr ? best->node : 0;
}

/* A change of members ends first, because the mark itself may be a part of it. */
raft_id successor_of_marked(struct kv *kv, const struct node_status *s,
			    uint64_t now_ms)
{
	raft_id to;

	if (!kv->leading || s->raft.role != RAFT_LEADER ||
	    !is_marked(s, s->raft.self) || s->raft.transfer_target != 0 ||
	    !s->raft.members_committed || s->raft.joint) {
		return 0;
	}
	to = find_volunteer(kv, s, now_ms);
	if (to != 0) {
		successor_note_attempt(kv, to, now_ms);
	}
	return to;
}
