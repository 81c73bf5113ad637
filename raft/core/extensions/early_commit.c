/* SPDX-License-Identifier: Apache-2.0 */
/* early_commit.c - a follower commits its own proposals in one round trip
 * (tests/PITFALLS.md, 95 to 104).
 *
 * A commit often lacks only what the proposer itself can tell: that it has
 * saved the entry, and revoked it under its read lease. To send that to the
 * leader and wait for the result would take a second round trip. So the leader
 * computes the result in advance and sends it as an offer.
 *
 *   follower                              leader
 *   forwards a proposal ----------------> appends it at index i
 *   appends it, begins to save <--------- APPEND {entries}
 *                                         has saved i
 *   commits i once it has saved <-------- APPEND {offer: i}
 *   and revoked it
 *
 *   EC1  An offer is durable on the leader, and on a majority of the voters if
 *        the member has it too. Every other holder of a read lease has revoked
 *        it. The configuration is committed and not joint.
 *   EC2  The member commits only up to an entry of the offer's term that it has
 *        saved, and only while it is in that term.
 *   EC3  If the member holds a read lease, the offer names the start that holds
 *        it. Only that start takes the offer, and it commits only what it has
 *        revoked (read_lease.h, RL4).
 *   EC4  Any offer may have been taken. So each later read index covers it, and
 *        so does what the holder of each later lease has revoked.
 *   EC5  A member whose disk has stalled or is nearly full asks for no offers.
 *        It may never save the entry. If the others cannot commit without it,
 *        all reads would then wait by EC4. They still do if its disk stops
 *        without a warning, because an offer cannot be withdrawn.
 *   EC6  A member gets no offer while much has yet to reach it over a slow link.
 *        All reads would wait for that transfer, to save one round trip.
 *
 * Why such an entry is committed. An entry of term t names the log of that
 * term's leader up to there (Raft paper, section 5.3). So by EC1 and EC2 a
 * majority has stored this entry of term t, and each of them did so before it
 * voted in a later term. The proof of leader completeness needs nothing else
 * (Raft paper, section 5.4.3). It does not matter who counts, in which order
 * the copies were made, or whether the leader still leads. If the leader has
 * appended a configuration since, that one comes after the entry and still
 * needs a majority of the same voters (configuration_change.c). The member's
 * save stands for its acknowledgment in repair.c, too: the entry is in the log
 * of each leader that can set a repair target.
 *
 * Why no read misses it. A lease that ran when the offer was made has revoked
 * the entry by EC1 or EC3, and one that began later by EC4. A later leader has
 * the entry, and serves reads and leases only once its own first entry is
 * committed. This leader serves them by EC4. It answers such a read only when
 * it has committed the index itself, because an offer that nobody takes may
 * still be truncated. Until then the read waits as long as a write would.
 *
 * An early commit is known only to the member until its acknowledgment arrives.
 * acked_index.h, AI1, and voter_wait.h, VW5, protect it from a disk that goes back in time.
 *
 * A joint configuration lasts one round trip and needs two majorities, so it
 * gets no offers. An uncommitted one gets none, so that the leader is always the
 * first to know that a configuration is committed.
 *
 * An offer takes the place of the commit notice, so it costs no message. Earlier
 * releases would ignore it. Their replies lack `takes_offers`, so they get the
 * notice, and as leaders they make no offers. */
#include "raft/core/raft_internal.h"

/* --- The leader's side ---------------------------------------------------- */

void early_commit_on_proposal(struct raft *r, raft_id origin)
{
	struct raft_progress *p = members_find(r, origin);

	if (p != nullptr) {
		p->early_commit.proposed = runs_last(&r->runs);
	}
}

void early_commit_on_reply(struct raft_progress *p, const struct raft_msg *m)
{
	p->early_commit.takes_offers = m->takes_offers;
	p->early_commit.has_slow_link = m->has_slow_link;
}

/* A member behind a slow link gets no offer, because all reads would wait for its transfer
 * (EC6). */
static bool is_far_behind(const struct raft *r, const struct raft_progress *p)
{
	enum { BYTES_MAX = 32 << 10 }; /* a quarter of a second at 1 Mbit/s */

	return p->early_commit.has_slow_link &&
	       (p->match < r->commit ||
		sizes_sum(&r->sizes, p->match, p->next - 1) > BYTES_MAX);
}

/* Does p wait for an entry of its own that is neither committed nor offered? */
static bool is_waiting(const struct raft *r, const struct raft_progress *p)
{
	return p->early_commit.takes_offers && p->state == PROGRESS_REPLICATE &&
	       p->early_commit.proposed > r->commit &&
	       p->early_commit.proposed > p->early_commit.offer.index &&
	       !is_far_behind(r, p);
}

/* What a majority has saved once p has saved all that it was sent. */
static raft_index saved_with(const struct raft *r,
			     const struct raft_progress *p)
{
	uint64_t saved[LIMIT_VOTERS];
	size_t count = 0;

	for (uint32_t i = 0; i < r->peer_count; i++) {
		const struct raft_progress *other = &r->peer[i];

		if (other->voter) {
			saved[count++] =
				other == p ? p->next - 1 : other->match;
		}
	}
	return smaller(quorum_value(saved, count), p->next - 1);
}

/* An offer is durable on the leader, and on a majority if the member has it too (EC1). */
static raft_index offerable(const struct raft *r, const struct raft_progress *p)
{
	raft_index index = smaller(saved_with(r, p), r->saves.index);

	if (r->members_index > r->commit || r->members.outgoing_count > 0) {
		return 0;
	}
	return smaller(index, read_lease_grant_revoked_by_others(r, p->id));
}

bool early_commit_offer(struct raft *r, struct raft_progress *p)
{
	raft_index index = is_waiting(r, p) ? offerable(r, p) : 0;

	if (index <= r->commit || index <= p->early_commit.offer.index) {
		return false;
	}
	p->early_commit.offer.index = index;
	p->early_commit.offer.start = read_lease_grant_start_of(
		r, p->id); /* only that start takes it (EC3) */
	if (index > r->early_commit.offered) {
		r->early_commit.offered =
			index; /* later read indexes cover it (EC4) */
	}
	return true;
}

struct raft_offer early_commit_offer_to(const struct raft_progress *p,
					raft_index commit)
{
	return p->early_commit.offer.index > commit ? p->early_commit.offer
						    : (struct raft_offer){};
}

/* If the lease has ended instead, the member may never revoke the entry. */
bool early_commit_replaces_notice(const struct raft *r,
				  const struct raft_progress *p)
{
	return p->early_commit.offer.index >= r->commit &&
	       (p->early_commit.offer.start == 0 ||
		p->early_commit.offer.start ==
			read_lease_grant_start_of(r, p->id));
}

/* --- The follower's side -------------------------------------------------- */

void early_commit_on_append(struct raft *r, const struct raft_msg *m)
{
	bool is_for_this_start =
		m->offer.start == 0 || m->offer.start == r->read_lease.start;

	if (is_for_this_start && m->offer.index > r->early_commit.offer.index) {
		r->early_commit.offer = m->offer;
	}
}

void early_commit_flush(struct raft *r)
{
	/* The member commits only what it has saved (EC2). */
	raft_index index = smaller(r->early_commit.offer.index, r->saves.index);

	/* EC3. This start has reported to this leader, so what it has revoked is
	 * of the leader's log. */
	if (r->early_commit.offer.start != 0) {
		index = smaller(index, r->read_lease.revoked.index);
	}
	if (index <= r->commit || snapshot_is_loading(r) ||
	    runs_term(&r->runs, index) != r->hard.term) {
		return;
	}
	commit_advance(r, index);
	acked_index_on_early_commit(r);
}
