/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/core/raft_internal.h"

/* --- The state of the wait ------------------------------------------------ */

/* May this node have forgotten a vote? A repair loses only entries. */
static bool may_have_forgotten(const struct raft *r)
{
	return r->voter_wait.is_disk_old || r->voter_wait.is_copy ||
	       r->voter_wait.has_gone_back;
}

static bool is_in_doubt(const struct raft *r)
{
	return may_have_forgotten(r) || acked_index_lost(r).index != 0;
}

static raft_ms wait_ms(const struct raft *r)
{
	if (members_is_lone_voter(r)) {
		return VOTER_WAIT_LONE_MS;
	}
	return may_have_forgotten(r) ? VOTER_WAIT_MS : VOTER_WAIT_OFFER_MS;
}

/* The greetings bind this node until then. 0: they bind it no longer. */
static raft_ms binds_until(const struct raft *r)
{
	if (voter_wait_is_copy(r) && !members_is_lone_voter(r)) {
		return RAFT_NEVER;
	}
	return r->voter_wait.is_over ? 0 : r->voter_wait.since + wait_ms(r);
}

static bool is_waiting(const struct raft *r)
{
	return r->now < binds_until(r) && is_in_doubt(r);
}

static bool is_other_voter(const struct raft *r, const struct raft_progress *p)
{
	return (p->voter || p->outgoing) && !members_is_self(r, p);
}

static bool has_met_all(const struct raft *r)
{
	for (uint32_t i = 0; i < r->peer_count; i++) {
		const struct raft_progress *p = &r->peer[i];

		if (is_other_voter(r, p) && !p->greeting.is_met) {
			return false;
		}
	}
	return true;
}

/* Ids are random, so their sum tells sets of them apart. */
uint64_t raft_voters_digest(const struct raft *r)
{
	uint64_t sum = 0;

	for (uint32_t i = 0; i < r->peer_count; i++) {
		const struct raft_progress *p = &r->peer[i];

		sum += p->voter || p->outgoing ? p->id : 0;
	}
	return sum;
}

/* Has a voter named a later configuration? A voter that has joined since may be the only one with a
 * write (VW7). */
static bool may_have_unknown_voters(const struct raft *r)
{
	for (uint32_t i = 0; r->voter_wait.is_copy && i < r->peer_count; i++) {
		const struct raft_progress *p = &r->peer[i];

		if (is_other_voter(r, p) &&
		    p->greeting.members_index > r->members_index &&
		    p->greeting.voters_digest != raft_voters_digest(r)) {
			return true;
		}
	}
	return false;
}

/* Was this node's committed configuration the leader's newest when they connected? That is
 * the usual case, and spares a node that is far behind from catching up before it counts. */
static bool shares_configuration(const struct raft *r, raft_id leader)
{
	for (uint32_t i = 0; i < r->peer_count; i++) {
		const struct raft_progress *p = &r->peer[i];

		if (p->id == leader) {
			return p->greeting.members_index == r->members_index &&
			       r->members_index <= r->commit;
		}
	}
	return false;
}

/* Does this node know the leader's voters, and has it met them all? It must not wait for the
 * whole log, because the leader may be unable to send more until it acknowledges entries. */
static bool is_informed(const struct raft *r, const struct raft_msg *append)
{
	bool knows_voters = r->commit >= append->commit ||
			    shares_configuration(r, append->from);

	return knows_voters && has_met_all(r);
}

/* Would this node vote for a log that ends at pos, as far as its losses go? */
static bool is_complete(const struct raft *r, struct raft_pos pos)
{
	return acked_index_accepts_log(r, pos) &&
	       voter_wait_accepts_log(r, pos);
}

/* --- Events --------------------------------------------------------------- */

void voter_wait_init(struct raft *r, const struct raft_boot *boot)
{
	r->voter_wait.is_copy = boot->is_copy;
	r->voter_wait.since = boot->now;
	r->voter_wait.is_disk_old = boot->old;
	voter_wait_on_acked_index(r);
}

/* This node has heard of a successor of its own disk. So it steps down, and waits again (VW8). */
static void become_copy(struct raft *r)
{
	r->voter_wait.is_copy = true;
	r->voter_wait.is_over = false;
	r->voter_wait.since = r->now;
	for (uint32_t i = 0; i < r->peer_count; i++) {
		r->peer[i].greeting.is_met = false;
	}
	if (r->role != RAFT_FOLLOWER) {
		election_follow(r, r->hard.term, 0, RAFT_BECAUSE_WENT_BACK);
	}
}

void voter_wait_on_greeting(struct raft *r, const struct raft_event *ev)
{
	const struct raft_greeting *g = &ev->link.greeting;
	struct raft_progress *p = members_find(r, ev->link.peer);

	if (p != nullptr) {
		p->greeting.is_met = !ev->link.is_unaware;
		p->greeting.end = g->last;
		p->greeting.voters_digest = g->voters_digest;
		p->greeting.members_index = g->members_index;
		p->greeting.open_offer = g->open_offer;
	}
	if (g->term > r->voter_wait.term) {
		r->voter_wait.term = g->term;
	}
	if (ev->link.knows_successor) {
		become_copy(r);
	}
}

void voter_wait_on_acked_index(struct raft *r)
{
	if (!r->voter_wait.is_over && !repair_is_on(r) &&
	    acked_index_lost(r).index != 0) {
		r->voter_wait.has_gone_back = true;
	}
}

void voter_wait_on_void_loss(struct raft *r)
{
	r->voter_wait.has_gone_back = false;
}

/* A leader's message alone proves nothing, because a missing voter may have replaced that
 * leader with this node's vote. */
void voter_wait_on_append(struct raft *r, const struct raft_msg *m)
{
	if ((!is_in_doubt(r) || is_informed(r, m)) &&
	    is_complete(r, save_durable_end(r))) {
		r->voter_wait.is_over = true;
	}
}

void voter_wait_on_elected(struct raft *r)
{
	r->voter_wait.is_over = true;
}

void voter_wait_on_move_confirmed(struct raft *r)
{
	r->voter_wait.is_over |= r->voter_wait.is_copy;
}

/* --- The rules ------------------------------------------------------------ */

raft_term voter_wait_forgotten_term(const struct raft *r)
{
	raft_term lost = acked_index_lost(r).term;

	/* This node may vote for a log that lacks what only its suspect has (acked_index.h,
	 * AI5). Such a log does not prove that the candidate is past the term of the loss. */
	if (r->divergence.suspect != 0 && lost > r->voter_wait.term) {
		return lost;
	}
	return is_in_doubt(r) ? r->voter_wait.term : 0;
}

bool voter_wait_misses_voter(const struct raft *r)
{
	return is_waiting(r) && (!has_met_all(r) || may_have_unknown_voters(r));
}

bool voter_wait_accepts_log(const struct raft *r, struct raft_pos pos)
{
	for (uint32_t i = 0; r->now < binds_until(r) && i < r->peer_count;
	     i++) {
		const struct raft_progress *p = &r->peer[i];
		struct raft_pos named = is_in_doubt(r) ? p->greeting.end
						       : p->greeting.open_offer;

		if (is_other_voter(r, p) && !acked_index_disregards(r, p->id) &&
		    is_before(pos, named)) {
			return false;
		}
	}
	return true;
}

bool voter_wait_may_stand(const struct raft *r)
{
	if (voter_wait_misses_voter(r) ||
	    (is_waiting(r) && members_is_lone_voter(r))) {
		return false;
	}
	return is_complete(r, runs_last_pos(&r->runs));
}

bool voter_wait_is_learner(const struct raft *r, const struct raft_msg *m)
{
	return is_waiting(r) && may_have_forgotten(r) && !is_informed(r, m);
}

/* --- For the driver ------------------------------------------------------- */

raft_ms voter_wait_deadline(const struct raft *r)
{
	bool waits =
		r->now < binds_until(r) &&
		(is_in_doubt(r) || !is_complete(r, runs_last_pos(&r->runs)));

	return waits ? binds_until(r) : RAFT_NEVER;
}

bool voter_wait_awaits_voters(const struct raft *r)
{
	return is_waiting(r) && wait_ms(r) == VOTER_WAIT_MS &&
	       members_is_voter(r) && !voter_wait_may_stand(r);
}

bool voter_wait_is_copy(const struct raft *r)
{
	return r->voter_wait.is_copy && !r->voter_wait.is_over;
}

/* Without a leader, nothing could have told this node what it lacks. With one, the disk
 * still counts as old while that protects anything, because a restart would end the
 * protection: during the wait, and until the log itself rules out the candidates of
 * forgotten terms. */
bool voter_wait_is_disk_current(const struct raft *r)
{
	return r->leader != 0 && !is_waiting(r) &&
	       save_durable_end(r).term >= voter_wait_forgotten_term(r);
}
