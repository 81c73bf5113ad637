/* SPDX-License-Identifier: Apache-2.0 */
/* transfer.c - leadership transfer (Raft thesis, section 3.10).
 *
 *            transfer_propose()            the target has all entries
 *   (leads) -------------------> (waits) ----------------------------> (told)
 *      ^      is_removed()          |         transfer_flush()           |
 *      '----------------------------'------------------------------------'
 *        election_ms passed, the link or the target's vote lost
 *
 * First the read leases that the leader has granted run out (read_lease.h,
 * RL3). It renews none, and works as usual meanwhile. The time for the transfer
 * begins when the last one has ended.
 *
 * From then on the leader accepts no proposals. TIMEOUT_NOW tells the
 * target to stand at once. The target needs no pre-votes, and voters grant
 * their votes even if they have just heard the leader (tests/PITFALLS.md, 59).
 * The leader lease assumes that voters refuse then. So the leader gives it up
 * with TIMEOUT_NOW for the rest of its term, even if the transfer fails
 * (pitfall 58). If the leader still leads when the time for the transfer is over, it
 * stands for election itself, because without a leader lease each read costs a
 * round. When the leader loses its role, the transfer ends (pitfall 60).
 *
 * A transfer is possible in a joint configuration, too. The target must be a
 * voter of C_new. It needs both majorities, as for any election, and then
 * leaves the joint configuration.
 *
 * If a committed configuration leaves the leader without a vote, the leader
 * starts a transfer itself and steps down when the target is told to stand.
 * Just before it steps down, it tells all members that the configuration is
 * committed (pitfall 40). */
#include "raft/core/raft_internal.h"

bool transfer_is_on(const struct raft *r)
{
	return r->transfer.target != 0;
}

bool transfer_refuses_proposals(const struct raft *r)
{
	return transfer_is_on(r) && !read_lease_grant_is_out(r);
}

/* Is this leader no voter in a committed configuration? */
static bool is_removed(const struct raft *r)
{
	return r->role == RAFT_LEADER && r->members_index <= r->commit &&
	       !members_is_voter(r);
}

static bool can_lead(const struct raft *r, const struct raft_progress *p)
{
	return p != nullptr && p->voter && !members_is_self(r, p);
}

static bool is_better(const struct raft *r, const struct raft_progress *p,
		      const struct raft_progress *than)
{
	bool heard = r->now < p->heard + r->config.election_ms;
	bool other = r->now < than->heard + r->config.election_ms;

	if ((p->repair.number == 0) != (than->repair.number == 0)) {
		return p->repair.number ==
		       0; /* it may not stand (pitfall 45) */
	}
	return heard != other ? heard : p->match > than->match;
}

/* Is this an unmarked voter that answers, and has been sent everything that is
 * committed? It may then lack a few entries that a marked one has. */
static bool is_preferred(const struct raft *r, const struct raft_progress *p)
{
	return r->members.marked != 0 && !members_avoids_leading(r, p->id) &&
	       p->repair.number == 0 &&
	       r->now < p->heard + r->config.election_ms &&
	       p->state == PROGRESS_REPLICATE && p->next > r->commit;
}

static bool outranks(const struct raft *r, const struct raft_progress *p,
		     const struct raft_progress *than)
{
	return is_preferred(r, p) != is_preferred(r, than)
		       ? is_preferred(r, p)
		       : is_better(r, p, than);
}

/* The best target: a voter that is preferred, is not under repair, has been
 * heard lately, and then the one with the highest match. */
static const struct raft_progress *best(const struct raft *r)
{
	const struct raft_progress *found = nullptr;
	uint32_t i;

	for (i = 0; i < r->peer_count; i++) {
		const struct raft_progress *p = &r->peer[i];

		if (can_lead(r, p) &&
		    (found == nullptr || outranks(r, p, found))) {
			found = p;
		}
	}
	return found;
}

static void begin(struct raft *r, raft_id target)
{
	raft_ms start = read_lease_grant_is_out(r) ? r->grants.until : r->now;

	r->transfer.target = target;
	r->transfer.until = start + r->config.election_ms;
	r->transfer.told = false;
}

static void end(struct raft *r)
{
	r->transfer.target = 0;
}

int transfer_propose(struct raft *r, raft_id target)
{
	const struct raft_progress *p;

	if (r->role != RAFT_LEADER) {
		return STATUS_NOT_LEADER;
	}
	p = target != 0 ? members_find(r, target) : best(r);
	/* A leader that withholds a snapshot may never commit. It can still hand
	 * over to a voter that has answered it. */
	if (r->commit < r->noop &&
	    (target == 0 || p == nullptr || p->match < r->noop)) {
		return STATUS_NOT_READY;
	}
	if (transfer_is_on(r)) {
		return STATUS_PENDING;
	}
	if (!can_lead(r, p) || p->repair.number != 0) {
		return STATUS_NOT_FOUND;
	}
	begin(r, p->id);
	return 0;
}

void transfer_on_lost(struct raft *r, raft_id peer)
{
	if (r->transfer.target == peer && !is_removed(r)) {
		end(r);
	}
}

void transfer_on_clock(struct raft *r)
{
	if (r->now < transfer_deadline(r)) {
		return;
	}
	end(r);
	if (is_removed(r)) {
		election_follow(r, r->hard.term, 0, RAFT_BECAUSE_REMOVED);
	} else if (r->leader_lease_over && election_may_renew(r)) {
		election_renew(r);
	}
}

void transfer_flush(struct raft *r)
{
	const struct raft_progress *p;
	struct raft_msg m = {.kind = RAFT_TIMEOUT_NOW};

	if (r->role != RAFT_LEADER) {
		return;
	}
	if (is_removed(r) && !transfer_is_on(r)) {
		begin(r, best(r)->id);
	}
	if (!transfer_refuses_proposals(r) || r->transfer.told) {
		return;
	}
	p = members_find(r, r->transfer.target);
	if (p->match < runs_last(&r->runs)) {
		return;
	}
	m.to = p->id;
	action_send(r, m, 0);
	r->transfer.told = true;
	r->leader_lease_over = true;
	if (is_removed(r)) {
		election_follow(r, r->hard.term, 0, RAFT_BECAUSE_REMOVED);
	}
}

raft_ms transfer_deadline(const struct raft *r)
{
	if (transfer_is_on(r) && read_lease_grant_is_out(r)) {
		return r->grants.until;
	}
	if (transfer_is_on(r) ||
	    (r->leader_lease_over && election_may_renew(r))) {
		return r->transfer.until;
	}
	return RAFT_NEVER;
}
