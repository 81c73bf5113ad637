/* SPDX-License-Identifier: Apache-2.0 */
/* status.c - reports the state of the core to the driver and to users. */
#include "raft/core/raft_internal.h"

#include <string.h>

raft_ms raft_deadline(const struct raft *r)
{
	raft_ms due = smaller(election_deadline(r), read_deadline(r));

	due = smaller(due, commit_notice_deadline(r));
	due = smaller(due, idle_learner_deadline(r));
	due = smaller(due, read_lease_grant_deadline(r));
	due = smaller(due, read_lease_hold_deadline(r));
	return save_stalled(r) ? due : smaller(due, save_overdue_at(r));
}

static bool votes(const struct raft_progress *p)
{
	return p->voter || p->outgoing;
}

static uint32_t voters(const struct raft *r)
{
	uint32_t i, count = 0;

	for (i = 0; i < r->peer_count; i++) {
		count += votes(&r->peer[i]);
	}
	return count;
}

static uint32_t voters_heard(const struct raft *r)
{
	uint32_t i, heard = 0;

	if (r->role != RAFT_LEADER) {
		return 0;
	}
	for (i = 0; i < r->peer_count; i++) {
		const struct raft_progress *p = &r->peer[i];

		if (votes(p) && (members_is_self(r, p) ||
				 r->now < p->heard + r->config.election_ms)) {
			heard++;
		}
	}
	return heard;
}

void raft_status(const struct raft *r, struct raft_status *status)
{
	memset(status, 0, sizeof(*status));
	status->self = r->config.self;
	status->role = r->role;
	status->term = r->hard.term;
	status->vote = r->hard.vote;
	status->leader = r->leader;
	status->first = r->runs.base.index + 1;
	status->last = runs_last(&r->runs);
	status->saved = r->saves.index;
	status->commit = r->commit;
	status->applied = r->applied;
	status->settled = r->settled;
	status->leader_lease_until = read_leader_lease_until(r);
	status->read_at_commit_until = read_at_commit_until(r);
	status->read_lease_until = r->read_lease.until;
	status->read_lease_refusal = r->read_lease.wanted
					     ? r->read_lease.refusal
					     : RAFT_REFUSAL_NONE;
	status->read_lease_binds_until = r->read_lease.binds_until;
	status->unrevoked =
		r->read_lease.revoked.index != status->last ||
		r->read_lease.revoked.term != runs_last_pos(&r->runs).term;
	status->leader_heard = r->heard;
	status->voters = voters(r);
	status->voters_heard = voters_heard(r);
	status->uncommitted_bytes = r->uncommitted;
	status->disk_stalled = save_stalled(r);
	status->members_index = r->members_index;
	status->members_committed = r->members_index <= r->commit;
	status->joint = r->members.outgoing_count > 0;
	status->leave_due = change_is_leave_due(r);
	status->transfer_target = r->transfer.target;
	status->loading = snapshot_is_loading(r);
	status->repairing = repair_is_on(r);
	status->repair_target = r->repair.target;
	status->lost = acked_index_lost(r);
	status->is_disk_current = voter_wait_is_disk_current(r);
	status->awaits_voters = voter_wait_awaits_voters(r);
	status->is_copy = voter_wait_is_copy(r);
	status->suspect = r->divergence.suspect;
	status->has_diverged = r->divergence.is_certain;
	status->counters = r->counters;
}

static const char *state_text(enum progress_state state)
{
	switch (state) {
	case PROGRESS_PROBE:
		return "probe";
	case PROGRESS_REPLICATE:
		return "replicate";
	case PROGRESS_SNAPSHOT:
		return "snapshot";
	}
	return "?";
}

int raft_peer(const struct raft *r, raft_id id, struct raft_peer_status *status)
{
	uint32_t i;

	if (r->role != RAFT_LEADER) {
		return STATUS_NOT_FOUND;
	}
	for (i = 0; i < r->peer_count; i++) {
		const struct raft_progress *p = &r->peer[i];
		bool self = id == r->config.self;

		if (p->id != id) {
			continue;
		}
		memset(status, 0, sizeof(*status));
		status->id = id;
		status->learner = !votes(p);
		status->match = p->match;
		status->applied = self ? r->applied : p->applied;
		status->heard = self ? r->now : p->replied;
		status->is_waiting = !self && p->heard < p->replied;
		status->repairing = p->repair.number != 0;
		status->state = self ? "replicate" : state_text(p->state);
		return 0;
	}
	return STATUS_NOT_FOUND;
}

raft_term raft_term_at(const struct raft *r, raft_index index)
{
	return runs_term(&r->runs, index);
}

const char *raft_role_text(enum raft_role role)
{
	switch (role) {
	case RAFT_FOLLOWER:
		return "follower";
	case RAFT_PRECANDIDATE:
		return "pre-candidate";
	case RAFT_CANDIDATE:
		return "candidate";
	case RAFT_LEADER:
		return "leader";
	}
	return "?";
}

const char *raft_reason_text(enum raft_reason reason)
{
	switch (reason) {
	case RAFT_BECAUSE_STARTED:
		return "started";
	case RAFT_BECAUSE_ELECTION_TIMEOUT:
		return "election timeout";
	case RAFT_BECAUSE_PREVOTE_WON:
		return "pre-vote won";
	case RAFT_BECAUSE_PREVOTE_LOST:
		return "pre-vote lost";
	case RAFT_BECAUSE_VOTE_WON:
		return "vote won";
	case RAFT_BECAUSE_HIGHER_TERM:
		return "higher term";
	case RAFT_BECAUSE_LEADER_HEARD:
		return "leader heard";
	case RAFT_BECAUSE_NO_QUORUM:
		return "no quorum";
	case RAFT_BECAUSE_DISK_STALLED:
		return "disk stalled";
	case RAFT_BECAUSE_TRANSFER:
		return "leadership transfer";
	case RAFT_BECAUSE_REMOVED:
		return "removed";
	case RAFT_BECAUSE_TRANSFER_FAILED:
		return "transfer failed";
	case RAFT_BECAUSE_WENT_BACK:
		return "its disk has gone back in time";
	case RAFT_BECAUSE_CONTRADICTED:
		return "the leader contradicts committed entries";
	case RAFT_BECAUSE_DIVERGED:
		return "it has diverged";
	}
	return "?";
}

const char *raft_refusal_text(enum raft_refusal refusal)
{
	switch (refusal) {
	case RAFT_REFUSAL_DELAY:
		return "delay";
	case RAFT_REFUSAL_BEHIND:
		return "behind";
	case RAFT_REFUSAL_LEADER:
		return "leader";
	case RAFT_REFUSAL_NONE:
	case RAFT_REFUSALS:
		break;
	}
	return "";
}

const char *raft_veto_text(enum raft_veto veto)
{
	static const char texts[][20] = {
		[RAFT_VETO_NONE] = "none",
		[RAFT_VETO_OLD_TERM] = "old term",
		[RAFT_VETO_VOTED] = "voted for another",
		[RAFT_VETO_LOG_BEHIND] = "log is behind",
		[RAFT_VETO_HAS_LEADER] = "term has a leader",
		[RAFT_VETO_DISK_STALLED] = "disk stalled",
		[RAFT_VETO_LOADING] = "loading a snapshot",
		[RAFT_VETO_REPAIR] = "under repair",
		[RAFT_VETO_LEADS] = "still the leader",
		[RAFT_VETO_PROMISED] = "leader heard",
		[RAFT_VETO_QUIET] = "a lease may last",
		[RAFT_VETO_SUSPECT] = "other history",
		[RAFT_VETO_MISSING_VOTER] = "waiting for a voter",
		[RAFT_VETO_FORGOTTEN_TERM] = "forgotten term",
		[RAFT_VETO_LACKS_ACKED] = "lacks acked entries",
		[RAFT_VETO_LACKS_GREETED] = "behind a voter",
	};

	return texts[veto];
}

const char *raft_msg_text(enum raft_msg_kind kind)
{
	switch (kind) {
	case RAFT_MSG_NONE:
		return "none";
	case RAFT_PREVOTE:
		return "pre-vote";
	case RAFT_PREVOTE_REPLY:
		return "pre-vote-reply";
	case RAFT_VOTE:
		return "vote";
	case RAFT_VOTE_REPLY:
		return "vote-reply";
	case RAFT_APPEND:
		return "append";
	case RAFT_APPEND_REPLY:
		return "append-reply";
	case RAFT_READ:
		return "read";
	case RAFT_READ_REPLY:
		return "read-reply";
	case RAFT_TIMEOUT_NOW:
		return "timeout-now";
	case RAFT_READ_LEASE_REPORT:
		return "lease-report";
	case RAFT_READ_LEASE_GRANT:
		return "lease-grant";
	}
	return "?";
}
