/* SPDX-License-Identifier: Apache-2.0 */
/* election.c - elections and check-quorum (Raft paper, sections 5.2 and 5.4.1;
 * Raft thesis, sections 4.2.3, 6.2, 6.4.1 and 9.6). Quotations are from figure 2
 * of the paper. "Pitfall 4" means number 4 in tests/PITFALLS.md.
 *
 *              timeout                 majority            majority, own vote
 *   FOLLOWER ----------> PRECANDIDATE ----------> CANDIDATE ------> LEADER
 *      ^               ^  |      prevote_count()    | vote_count()    |
 *      |               |  | refused                 |                 |
 *      |               '--+-------------------------' timeout         |
 *      '------------------+-------------------------------------------'
 *        election_follow(): leader heard, higher term, no quorum, disk stalled
 *
 * An only voter needs no pre-votes and becomes a candidate at once. So does a
 * node that the leader tells to stand (transfer.c), and the leader itself if
 * that node is not elected. A candidate that fails asks for pre-votes again, so
 * that the term does not rise in vain (tests/PITFALLS.md, 11).
 *
 * For election_ms after a member has heard a leader, it refuses its vote to any
 * other node, unless the leader has told that node to stand. The member does so
 * whatever the term of the request is, and even if its own term has changed
 * since. The leader lease relies on that. */
#include "raft/core/raft_internal.h"
#include "raft/core/random.h"

/* A marked voter waits until all others have had their turn. It must stand then,
 * because it may be the only one with a complete log (tests/PITFALLS.md, 91). */
void election_delay(struct raft *r)
{
	uint32_t least = r->config.election_ms, span = r->config.election_ms;

	if (members_avoids_leading(r, r->config.self)) {
		least += span;
		span -= span / 2;
	}
	r->election_due = r->now + random_from(&r->random, least, span);
}

/* Has this node won an election since it became the only voter? Then no other
 * node can have led since, and there is no promise to keep. That the node has
 * voted for itself in this term is no proof, because it may have lost that
 * election. But if the configuration is older than the first entry of this
 * term, the leader that appended this entry needed this node's vote, which went
 * to itself. */
static bool has_led_alone(const struct raft *r)
{
	struct raft_pos last = runs_last_pos(&r->runs);
	raft_index before = runs_agree(&r->runs, last.index, r->hard.term - 1);

	return r->hard.vote == r->config.self && last.term == r->hard.term &&
	       runs_term(&r->runs, before) < r->hard.term &&
	       r->members_index <= before;
}

void election_init(struct raft *r, const struct raft_boot *boot)
{
	bool founder = boot->fresh || r->members_index <= 1;
	bool lone = members_is_lone_voter(r) && !repair_is_on(r) &&
		    (founder || has_led_alone(r));

	r->role = RAFT_FOLLOWER;
	r->reason = RAFT_BECAUSE_STARTED;
	election_delay(r);
	/* The node may have promised a leader not to vote just before it stopped, and must
	 * keep that promise (pitfall 63). That includes a disk that looks fresh because it
	 * is old. The only voter has made no such promise. But if it has held a read lease,
	 * its kernel may still answer from the cache (read_lease.h, RL3 and RL4). */
	if ((!boot->fresh || boot->old) && (!lone || boot->read_leases)) {
		r->quiet_until = boot->now + r->config.election_ms;
	}
	if (lone) {
		r->election_due =
			r->quiet_until != 0 ? r->quiet_until : boot->now;
	}
}

/* --- Roles ---------------------------------------------------------------- */

/* Reset everything that belongs to the old role. Otherwise a vote of one election
 * would count in the next (pitfall 4), or a leader would go on with the counters
 * of an earlier term (pitfall 28). */
static void leave_role(struct raft *r, enum raft_reason reason)
{
	uint32_t i;

	if (r->role == RAFT_LEADER) {
		read_lease_grant_on_step_down(r);
		acked_index_keep(r);
		r->counters.step_downs++;
		read_abandon(r, STATUS_NO_QUORUM);
	}
	for (i = 0; i < r->peer_count; i++) {
		r->peer[i].answer = PROGRESS_SILENT;
	}
	r->uncommitted = 0;
	r->transfer = (struct transfer){};
	r->leader_lease_over = false;
	r->round_heard = 0;
	r->early_commit = (struct early_commit){};
	r->reason = reason;
	read_lease_hold_end(r);
}

static void set_term(struct raft *r, raft_term term, raft_id vote)
{
	r->hard.term = term;
	r->hard.vote = vote;
	save_hard(r);
}

/* "If RPC request or response contains term T > currentTerm: set currentTerm = T,
 * convert to follower." step.c compares the terms. */
void election_follow(struct raft *r, raft_term term, raft_id leader,
		     enum raft_reason reason)
{
	bool was_follower = r->role == RAFT_FOLLOWER;

	CHECK(term >= r->hard.term);
	leave_role(r, reason);
	r->role = RAFT_FOLLOWER;
	/* Only a new term clears the vote. A leader that resigns within its term could
	 * otherwise vote a second time (pitfall 1). */
	if (term > r->hard.term) {
		set_term(r, term, 0);
	}
	if (r->leader != leader && r->leader != r->config.self) {
		read_abandon(r, STATUS_NOT_LEADER);
	}
	r->leader = leader;
	if (!was_follower) {
		election_delay(r);
	}
}

/* "If AppendEntries RPC received from new leader: convert to follower." */
void election_hear(struct raft *r, raft_term term, raft_id leader)
{
	if (term > r->hard.term || r->role != RAFT_FOLLOWER ||
	    r->leader != leader) {
		election_follow(r, term, leader, RAFT_BECAUSE_LEADER_HEARD);
	}
	r->heard_from = leader;
	r->heard = r->now;
	election_delay(r);
}

/* "Upon election: send initial empty AppendEntries RPCs (heartbeat) to each server."
 * These carry a no-op here, which commits the entries of earlier terms. members_renew()
 * initializes nextIndex and matchIndex. */
static void lead(struct raft *r)
{
	leave_role(r, RAFT_BECAUSE_VOTE_WON);
	r->role = RAFT_LEADER;
	r->leader = r->config.self;
	r->counters.elections_won++;
	voter_wait_on_elected(r);
	members_renew(r);
	replicate_noop(r);
	read_begin_round(r);
	commit_count(r);
}

/* Count this node's own vote. A node that has removed itself may stand, but is no
 * member and has no vote (pitfall 40). */
static void grant_self(struct raft *r)
{
	struct raft_progress *self = members_self(r);

	if (self != nullptr) {
		self->answer = PROGRESS_GRANTED;
	}
}

/* Ask every other voter. */
static void ask(struct raft *r, enum raft_msg_kind kind, raft_term term)
{
	struct raft_msg m = {
		.kind = kind,
		.term = term,
		.pos = runs_last_pos(&r->runs),
		.transfer = r->reason == RAFT_BECAUSE_TRANSFER,
	};
	uint32_t i;

	for (i = 0; i < r->peer_count; i++) {
		const struct raft_progress *p = &r->peer[i];

		m.to = p->id;
		if ((p->voter || p->outgoing) && !members_is_self(r, p)) {
			action_send(r, m, 0);
		}
	}
}

/* "If votes received from majority of servers: become leader." */
static void vote_count(struct raft *r)
{
	/* No vote counts until this node's own is durable. After a crash it could
	 * otherwise vote for another node in the term that it has led (pitfall 2). */
	if (save_of_hard(r) != 0) {
		return;
	}
	grant_self(r);
	if (members_elect(r) == QUORUM_WON) {
		lead(r);
	}
}

/* Do not stand in a term in which this node may have voted and forgotten it
 * (voter_wait.h, VW2). */
static void leave_forgotten_terms(struct raft *r)
{
	if (voter_wait_forgotten_term(r) > r->hard.term) {
		set_term(r, voter_wait_forgotten_term(r), 0);
	}
}

/* "On conversion to candidate, start election: increment currentTerm, vote for self,
 * reset election timer, send RequestVote RPCs to all other servers." */
static void become_candidate(struct raft *r, enum raft_reason reason)
{
	leave_role(r, reason);
	read_abandon(r, STATUS_NOT_LEADER);
	r->role = RAFT_CANDIDATE;
	r->leader = 0;
	r->counters.elections_started++;
	leave_forgotten_terms(r);
	set_term(r, r->hard.term + 1, r->config.self);
	election_delay(r);
	ask(r, RAFT_VOTE, 0); /* sent once the own vote is durable */
}

/* Ask whether an election could be won, without raising the term (Raft thesis,
 * section 9.6). */
static void become_precandidate(struct raft *r)
{
	leave_role(r, RAFT_BECAUSE_ELECTION_TIMEOUT);
	leave_forgotten_terms(r);
	read_abandon(r, STATUS_NOT_LEADER);
	r->role = RAFT_PRECANDIDATE;
	r->leader = 0;
	grant_self(r);
	election_delay(r);
	ask(r, RAFT_PREVOTE, r->hard.term + 1);
}

static void prevote_count(struct raft *r)
{
	switch (members_elect(r)) {
	case QUORUM_WON:
		become_candidate(r, RAFT_BECAUSE_PREVOTE_WON);
		break;
	case QUORUM_LOST:
		election_follow(r, r->hard.term, 0, RAFT_BECAUSE_PREVOTE_LOST);
		break;
	case QUORUM_OPEN:
		break;
	}
}

static bool may_stand(const struct raft *r)
{
	return members_may_stand(r) && !snapshot_is_loading(r) &&
	       !repair_is_on(r) && voter_wait_may_stand(r) &&
	       runs_has_space(&r->runs, r->hard.term + 1);
}

static bool may_campaign(const struct raft *r)
{
	return r->role != RAFT_LEADER && !r->divergence.is_certain &&
	       may_stand(r);
}

bool election_may_renew(const struct raft *r)
{
	return r->role == RAFT_LEADER && may_stand(r) && !save_stalled(r);
}

void election_renew(struct raft *r)
{
	CHECK(election_may_renew(r));
	become_candidate(r, RAFT_BECAUSE_TRANSFER_FAILED);
}

/* --- RequestVote: the receiver -------------------------------------------- */

static bool has_promised(const struct raft *r)
{
	return r->heard_from != 0 && r->now < r->heard + r->config.election_ms;
}

/* The reasons to refuse without adopting the candidate's term, so that a candidate that
 * cannot win deposes no leader (Raft thesis, section 4.2.3). */
static enum raft_veto reason_to_disregard(const struct raft *r,
					  const struct raft_msg *m)
{
	/* Nothing can be saved while a snapshot replaces the log (snapshot.c). */
	if (snapshot_is_loading(r)) {
		return RAFT_VETO_LOADING;
	}
	/* This node has lost its log, so it cannot tell whether the candidate's is
	 * complete (repair.c). */
	if (repair_is_on(r)) {
		return RAFT_VETO_REPAIR;
	}
	/* The leader has told the candidate to stand. That sets aside all the reasons
	 * below (Raft thesis, section 4.2.3). */
	if (m->kind == RAFT_VOTE && m->transfer) {
		return RAFT_VETO_NONE;
	}
	/* A leader has a quorum, or it would have resigned. */
	if (r->role == RAFT_LEADER) {
		return RAFT_VETO_LEADS;
	}
	/* The lease of a leader relies on this node for election_ms after each answer
	 * (Raft thesis, section 6.4.1). That leader itself may get the vote, if it has
	 * stepped down and stands again (pitfall 12). */
	if (r->heard_from != m->from && has_promised(r)) {
		return RAFT_VETO_PROMISED;
	}
	/* A lease may still rely on what this node did before it restarted or resigned. */
	if (r->now < r->quiet_until) {
		return RAFT_VETO_QUIET;
	}
	/* The candidate's committed entries contradict this node's, so this node could
	 * not follow it (divergence.c, DV2). */
	if (m->from == r->divergence.suspect) {
		return RAFT_VETO_SUSPECT;
	}
	return RAFT_VETO_NONE;
}

bool election_disregards(const struct raft *r, const struct raft_msg *m)
{
	return reason_to_disregard(r, m) != RAFT_VETO_NONE;
}

/* The reasons of a node whose disk may have gone back in time. They stand in for the
 * paper's checks of votedFor and of the log, which need what the node has forgotten. */
static enum raft_veto reason_after_restore(const struct raft *r,
					   const struct raft_msg *m)
{
	bool is_repeated = m->kind == RAFT_VOTE && m->term == r->hard.term &&
			   m->from == r->hard.vote;

	/* A voter that has not connected yet may be the only one that knows what this
	 * node has forgotten (voter_wait.h, VW1). */
	if (voter_wait_misses_voter(r)) {
		return RAFT_VETO_MISSING_VOTER;
	}
	/* This node may have voted for another one in that term (voter_wait.h, VW2). It may
	 * only repeat a vote that it remembers. */
	if (m->term <= voter_wait_forgotten_term(r) && !is_repeated) {
		return RAFT_VETO_FORGOTTEN_TERM;
	}
	/* The candidate lacks entries that this node is known to have acknowledged
	 * (acked_index.h, AI3). */
	if (!acked_index_accepts_log(r, m->pos)) {
		return RAFT_VETO_LACKS_ACKED;
	}
	/* It lacks entries of another voter, which this node may have acknowledged or
	 * committed (voter_wait.h, VW1 and VW5). */
	if (!voter_wait_accepts_log(r, m->pos)) {
		return RAFT_VETO_LACKS_GREETED;
	}
	return RAFT_VETO_NONE;
}

/* The three reasons of figure 2 come first, and then the others. */
enum raft_veto election_judge(const struct raft *r, const struct raft_msg *m)
{
	bool is_prevote = m->kind == RAFT_PREVOTE;
	bool is_this_term = m->term == r->hard.term;
	enum raft_veto veto;

	/* "Reply false if term < currentTerm." A pre-vote is for a term that has not
	 * begun. */
	if (m->term < r->hard.term || (is_prevote && is_this_term)) {
		return RAFT_VETO_OLD_TERM;
	}
	/* "If votedFor is null or candidateId, ..." */
	if (is_this_term && r->hard.vote != 0 && r->hard.vote != m->from) {
		return RAFT_VETO_VOTED;
	}
	/* "... and candidate's log is at least as up-to-date as receiver's log, grant
	 * vote." */
	if (is_before(m->pos, runs_last_pos(&r->runs))) {
		return RAFT_VETO_LOG_BEHIND;
	}
	/* The election of this term is over, although this node has not voted in it. */
	if (is_this_term && r->leader != 0) {
		return RAFT_VETO_HAS_LEADER;
	}
	/* The vote could not be saved, so the candidate would raise the term in vain. */
	if (is_prevote && save_stalled(r)) {
		return RAFT_VETO_DISK_STALLED;
	}
	veto = reason_to_disregard(r, m);
	return veto != RAFT_VETO_NONE ? veto : reason_after_restore(r, m);
}

static struct raft_msg reply_to(const struct raft *r, const struct raft_msg *m,
				enum raft_msg_kind kind)
{
	enum raft_veto veto = election_judge(r, m);

	return (struct raft_msg){
		.kind = kind,
		.to = m->from,
		.reject = veto != RAFT_VETO_NONE,
		.veto = veto,
		.repair = r->repair.number,
	};
}

/* A pre-vote changes nothing in this node. */
void election_on_prevote(struct raft *r, const struct raft_msg *m)
{
	struct raft_msg reply = reply_to(r, m, RAFT_PREVOTE_REPLY);
	raft_term forgotten = voter_wait_forgotten_term(r);

	/* The reply has the term that was asked for. With this node's own, which may be
	 * lower, the sender would drop it as stale (pitfall 8). */
	reply.term = m->term;
	if (reply.reject) {
		/* A refusal also names the present term. Otherwise a node with the better
		 * log and one with the higher term could refuse each other forever
		 * (pitfall 9). */
		reply.pos.term =
			r->hard.term > forgotten ? r->hard.term : forgotten;
		r->counters.prevotes_refused++;
	}
	action_send(r, reply, 0);
}

/* The caller has adopted a higher term, unless election_disregards() the request. */
void election_on_vote(struct raft *r, const struct raft_msg *m)
{
	struct raft_msg reply = reply_to(r, m, RAFT_VOTE_REPLY);

	if (reply.reject) {
		r->counters.votes_refused++;
	} else {
		CHECK(m->term == r->hard.term);
		if (r->hard.vote == 0) {
			set_term(r, r->hard.term, m->from);
		}
		election_delay(r);
	}
	action_send(r, reply, 0); /* sent once the vote is durable */
}

/* The leader hands over to this node (Raft thesis, section 3.10). */
void election_on_timeout_now(struct raft *r, const struct raft_msg *m)
{
	if (r->role != RAFT_FOLLOWER || r->leader != m->from ||
	    !may_campaign(r) || save_stalled(r)) {
		r->counters.messages_ignored++;
		return;
	}
	become_candidate(r, RAFT_BECAUSE_TRANSFER);
}

/* --- RequestVote: the replies --------------------------------------------- */

/* Store the answer of a member. Return false if there was one already. */
static bool record_answer(struct raft *r, const struct raft_msg *m)
{
	struct raft_progress *p = members_find(r, m->from);

	if (p->answer != PROGRESS_SILENT) {
		return false;
	}
	p->answer = m->reject ? PROGRESS_REFUSED : PROGRESS_GRANTED;
	return true;
}

void election_on_prevote_reply(struct raft *r, const struct raft_msg *m)
{
	if (r->role != RAFT_PRECANDIDATE || m->term != r->hard.term + 1) {
		r->counters.messages_ignored++;
		return;
	}
	if (m->reject && m->pos.term > r->hard.term) {
		election_follow(r, m->pos.term, 0, RAFT_BECAUSE_HIGHER_TERM);
		return;
	}
	if (record_answer(r, m)) {
		prevote_count(r);
	}
}

void election_on_vote_reply(struct raft *r, const struct raft_msg *m)
{
	/* The caller has dropped replies of older terms, so this vote is for the present
	 * election (pitfall 4). */
	if (r->role == RAFT_CANDIDATE && record_answer(r, m)) {
		vote_count(r);
	}
}

void election_on_saved(struct raft *r)
{
	if (r->role == RAFT_CANDIDATE) {
		vote_count(r);
	}
	if (r->role == RAFT_FOLLOWER && r->leader == 0 &&
	    members_is_lone_voter(r) && !has_promised(r) &&
	    r->now >= r->quiet_until) {
		r->election_due = r->now; /* the disk works again */
	}
}

/* --- Time ----------------------------------------------------------------- */

static uint64_t heard_of(const struct raft *r, const struct raft_progress *p)
{
	return members_is_self(r, p) ? RAFT_NEVER : pacing_heard(p);
}

raft_ms election_quorum_heard(const struct raft *r)
{
	return members_agree(r, heard_of);
}

/* Check-quorum (Raft thesis, section 6.2): if no majority answers until this
 * time, the leader steps down. Otherwise its heartbeats could keep the nodes that
 * still hear it from electing another one (pitfall 10). */
static raft_ms quorum_lost_at(const struct raft *r)
{
	raft_ms heard = election_quorum_heard(r);

	return heard == RAFT_NEVER ? RAFT_NEVER : heard + r->config.election_ms;
}

static void resign(struct raft *r, enum raft_reason reason)
{
	election_follow(r, r->hard.term, 0, reason);
}

/* While a snapshot is loaded, the leader must not change. */
static bool follows(const struct raft *r)
{
	return r->role == RAFT_FOLLOWER && r->leader != 0 &&
	       !snapshot_is_loading(r);
}

/* A node that may not stand, such as a learner, can lose its leader, too. */
static void lose_leader(struct raft *r)
{
	if (follows(r)) {
		election_follow(r, r->hard.term, 0,
				RAFT_BECAUSE_ELECTION_TIMEOUT);
	}
}

/* "If election timeout elapses without receiving AppendEntries RPC from current leader or
 * granting vote to candidate: convert to candidate." A candidate begins a new election. */
void election_on_clock(struct raft *r)
{
	if (r->role == RAFT_LEADER) {
		if (save_stalled(r)) {
			/* Its heartbeats would keep the others from electing a leader that
			 * can apply entries (pitfall 43). */
			resign(r, RAFT_BECAUSE_DISK_STALLED);
		} else if (r->now >= quorum_lost_at(r)) {
			resign(r, RAFT_BECAUSE_NO_QUORUM);
		} else {
			transfer_on_clock(r);
		}
		return;
	}
	if (r->now < r->election_due) {
		return;
	}
	if (!may_campaign(r)) {
		lose_leader(r);
	} else if (save_stalled(r) ||
		   (r->role == RAFT_CANDIDATE && save_of_hard(r) != 0)) {
		election_delay(r); /* the last vote is not durable yet */
	} else if (members_is_lone_voter(r)) {
		become_candidate(r, RAFT_BECAUSE_ELECTION_TIMEOUT);
	} else {
		become_precandidate(r);
	}
}

raft_ms election_deadline(const struct raft *r)
{
	if (r->role == RAFT_LEADER) {
		raft_ms lost = quorum_lost_at(r), over = transfer_deadline(r);

		return lost < over ? lost : over;
	}
	return may_campaign(r) || follows(r) ? r->election_due
					     : voter_wait_deadline(r);
}
