/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/node/members/election_events.h"

#include <inttypes.h>
#include <string.h>

#include "base/metrics/recent_events.h"
#include "raft/node/node_internal.h"

/* The leader of the term before is named as the cause, so this node must have known it. */
void election_events_on_vote_request(struct node *n, const struct raft_msg *msg)
{
	struct election_events *e = &n->election_events;

	if (msg->term > e->candidate_term && msg->pos.term == e->leader_term) {
		e->candidate_term = msg->term;
		e->candidate_reason = msg->transfer
					      ? RAFT_BECAUSE_TRANSFER
					      : RAFT_BECAUSE_ELECTION_TIMEOUT;
	}
}

void election_events_on_transfer(struct node *n, const char *why)
{
	recent_did(RECENT_STEP_DOWN, n->raft.term, "%s hands over to %s: %s",
		   n->identity.name, peers_name_of(n, n->raft.transfer_target),
		   why);
}

/* nullptr: an election has ended the term, and that is an event of its own. */
static const char *step_down_text(enum raft_reason reason)
{
	switch (reason) {
	case RAFT_BECAUSE_HIGHER_TERM:
	case RAFT_BECAUSE_LEADER_HEARD:
	case RAFT_BECAUSE_TRANSFER_FAILED:
		return nullptr;
	case RAFT_BECAUSE_NO_QUORUM:
		return "it heard from no majority of the voters";
	case RAFT_BECAUSE_REMOVED:
		return "it is no longer a voter";
	default:
		return raft_reason_text(reason);
	}
}

static void add_cause(const struct election_events *e, const char *winner,
		      struct buffer *out)
{
	if (e->candidate_reason == RAFT_BECAUSE_TRANSFER) {
		buffer_printf(out, ": leader %s handed over", e->leader);
	} else if (e->candidate_reason == RAFT_BECAUSE_TRANSFER_FAILED) {
		buffer_printf(out, ": its attempt to hand over failed");
	} else if (e->leader[0] == '\0' || strcmp(e->leader, winner) == 0) {
		buffer_printf(out, ": the cluster had no leader");
	} else {
		buffer_printf(out, ": leader %s went silent (election timeout)",
			      e->leader);
	}
}

static void record_leader(struct election_events *e, const char *winner,
			  raft_term term)
{
	CLEANUP(buffer_deinit) struct buffer text = {};

	buffer_printf(&text, "%s elected in term %" PRIu64, winner, term);
	if (e->candidate_term == term) {
		add_cause(e, winner, &text);
	}
	if (e->is_leading) {
		recent_did(RECENT_ELECTION, term, "%s", buffer_text(&text));
	} else {
		recent_saw(RECENT_ELECTION, term, "%s", buffer_text(&text));
	}
	name_copy(e->leader, sizeof e->leader, winner);
	e->leader_term = term;
}

void election_events_on_role(struct node *n, const struct raft_action *action)
{
	struct election_events *e = &n->election_events;
	const char *why = step_down_text(action->role.reason);

	if (e->is_leading && why != nullptr) {
		recent_did(RECENT_STEP_DOWN, e->leader_term,
			   "%s stepped down: %s", n->identity.name, why);
	}
	e->is_leading = action->role.role == RAFT_LEADER;
	if (action->role.role == RAFT_CANDIDATE) {
		e->candidate_term = action->role.term;
		e->candidate_reason = action->role.reason;
	}
	if (action->role.leader != 0 && action->role.term != e->leader_term) {
		record_leader(e, peers_name_of(n, action->role.leader),
			      action->role.term);
	}
}
