/* SPDX-License-Identifier: Apache-2.0 */
/* read_lease.h - read leases: a member answers reads without asking the leader.
 *
 * In this file "lease" means a read lease. Its holder may answer from its own
 * state, and may let a cache answer in its place. It "revokes" an entry when it
 * appends it: from then on it gives no such answer about anything that the
 * entry may change, until it has applied the entry. It reports that to the
 * leader.
 *
 * The visible index is the highest entry that a majority has saved and every
 * holder has revoked. The leader commits only up to there. So whatever
 * follows the commit index (applying, read indexes, snapshots, a restart) needs
 * to know nothing of leases. A follower that commits before the leader keeps
 * the same rules (early_commit.c).
 *
 *   RL1  While a lease lasts, no entry is committed that its holder has not
 *        revoked. That includes a holder that is no longer a member.
 *   RL2  A lease ends earlier for its holder than for the leader. The holder
 *        counts from when it asked, and gets less time by the drift allowed.
 *   RL3  No read lease outlasts the leader lease (read_index.c), so a new
 *        leader inherits none. Until all have ended, the node that granted them
 *        neither hands over, votes nor stands, even after a restart.
 *   RL4  A lease belongs to one start of a node. The next start cannot revoke
 *        what the kernel has cached for the last one.
 *   RL5  Leases delay the writes of other members only for a small share of the
 *        time. If such a write waits for holders longer than
 *        READ_LEASE_GRACE_MS, the rest of the wait is their debt. All debtors
 *        together pay back one millisecond in READ_LEASE_SHARE. While they owe
 *        more than lease_ms, those that owe more than an equal part of that get
 *        no lease. A debt belongs to the member, not to one start of it.
 *   RL6  Renewals do not prolong a wait for one report beyond lease_ms. If no
 *        other member waits for the entry, the limit is twice that, so that a
 *        far holder's own writes do not shorten its lease.
 *
 * RL1 to RL4 make reads correct. RL5 and RL6 only withhold leases.
 *
 * Only a node that reads asks for a lease, so the others never delay a write.
 * The leader asks itself, by the same rules.
 *
 * Source: Moraru, Andersen and Kaminsky, "Paxos Quorum Leases", SoCC 2014. */
#ifndef RAFT_CORE_EXTENSIONS_READ_LEASE_H
#define RAFT_CORE_EXTENSIONS_READ_LEASE_H

#include "raft/core/raft.h"

enum {
	/* A report waits so long for the save of its entries, because it can
	 * then share a packet with their acknowledgment. */
	READ_LEASE_REPORT_MS = 2,
	/* What even a near holder may need, by a clock that ticks each
	 * millisecond. */
	READ_LEASE_GRACE_MS = READ_LEASE_REPORT_MS + 1,
	READ_LEASE_SHARE = 20, /* 5 % */
};

/* --- The leader's side (read_lease_grant.c) ------------------------------- */

/* A majority has saved this entry, and the holder has not revoked it. Later
 * entries are timed only when this wait has ended. */
struct read_lease_wait {
	raft_index index; /* 0: there is no wait */
	raft_ms since;
};

struct read_lease_holder {
	raft_id id;
	uint64_t start; /* a lease belongs to one start of a node (RL4) */
	raft_ms until;
	raft_index revoked;
	/* The highest offer from before this lease (early_commit.c). The holder
	 * is told of the lease only once it has revoked that. */
	raft_index offered;
	struct read_lease_wait any;    /* for any entry */
	struct read_lease_wait others; /* for a write of another member */
	uint64_t debt_ns;
};

/* The last entries for which a caller waits. */
struct read_lease_writes {
	raft_index last;
	raft_id proposer;     /* of `last`; 0: several */
	raft_index of_others; /* the last one that is not that member's */
};

struct read_lease_grants {
	raft_ms until;	    /* all leases have ended by then */
	raft_index awaited; /* would be committed if there were no leases */
	struct read_lease_writes writes;
	raft_ms accounted; /* the debts are those of this time */
	uint32_t count;
	struct read_lease_holder holder[LIMIT_PEERS];
};

/* A majority has saved the log up to index. Return the visible index. */
raft_index read_lease_grant_visible(struct raft *r, raft_index index);
/* What all holders but this one have revoked. RAFT_NEVER: there are none. */
raft_index read_lease_grant_revoked_by_others(const struct raft *r, raft_id id);
/* The start of this member that holds a lease; 0: none does. */
uint64_t read_lease_grant_start_of(const struct raft *r, raft_id id);
/* The entries of the event have been appended. */
void read_lease_grant_on_propose(struct raft *r, const struct raft_event *ev);
void read_lease_grant_on_report(struct raft *r, const struct raft_msg *m);
void read_lease_grant_on_clock(struct raft *r);
void read_lease_grant_on_step_down(struct raft *r);
bool read_lease_grant_is_out(
	const struct raft *r); /* may any lease still last? */
raft_ms read_lease_grant_deadline(const struct raft *r);
void read_lease_grant_check(const struct raft *r);

/* --- The holder's side (read_lease_hold.c) -------------------------------- */

struct read_lease_held {
	uint64_t start; /* the start of this node that holds it (RL4) */
	bool wanted;
	raft_ms until;
	raft_ms binds_until; /* the leader may wait for reports until then */
	raft_ms ask_due;
	enum raft_refusal refusal; /* the leader's last answer */
	/* An entry of the present term names the leader's log up to there, and
	 * is not truncated in this term. So the term is kept with the index. */
	struct raft_pos revoked;
	raft_index reported; /* in this term */
	raft_ms report_due;  /* if there is something to report */
};

void read_lease_hold_on_event(struct raft *r, const struct raft_event *ev);
void read_lease_hold_on_grant(struct raft *r, const struct raft_msg *m);
void read_lease_hold_end(struct raft *r);   /* the role or the leader changes */
void read_lease_hold_flush(struct raft *r); /* at the end of a step */
raft_ms read_lease_hold_deadline(const struct raft *r);

#endif
