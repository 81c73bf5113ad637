/* SPDX-License-Identifier: Apache-2.0 */
/* message.h - the messages between cores, and the types in them.
 *
 * New enumerators are only ever appended. */
#ifndef RAFT_CORE_MESSAGE_H
#define RAFT_CORE_MESSAGE_H

#include <stdint.h>

typedef uint64_t raft_id;    /* an incarnation of a node; 0: none */
typedef uint64_t raft_term;  /* 0: before the first election */
typedef uint64_t raft_index; /* 1-based; 0: before the first entry */
typedef uint64_t raft_ms;    /* milliseconds of CLOCK_BOOTTIME */

struct raft_pos {
	raft_term term;
	raft_index index;
};

/* The furthest log position that a member is known to have acknowledged, and
 * the term in which it acknowledged it (acked_index.h). id 0: nothing is
 * known. */
struct raft_acked_index {
	raft_id id;
	raft_term term;
	struct raft_pos pos;
};

/* The receiver may commit up to index once it has saved that entry
 * (early_commit.c). index 0: nothing is offered. */
struct raft_offer {
	raft_index index;
	/* Not 0: only this start of the receiver may, and it must also have
	 * revoked the entry (read_lease.h, RL4). */
	uint64_t start;
};

enum raft_msg_kind {
	RAFT_MSG_NONE,
	/* pos: the sender's last entry. term: the one that it would begin. */
	RAFT_PREVOTE,
	/* term: the one asked for (tests/PITFALLS.md, 8). pos.term of a
	 * rejection: the highest term that the voter knows. */
	RAFT_PREVOTE_REPLY,
	RAFT_VOTE, /* RequestVote. pos: the sender's last entry */
	RAFT_VOTE_REPLY,
	/* AppendEntries. pos: the entry before the first one sent. The message has the entries
	 * (pos.index, last]. */
	RAFT_APPEND,
	RAFT_APPEND_REPLY, /* see struct raft_msg */
	RAFT_READ,	   /* a follower asks for a read index */
	RAFT_READ_REPLY,   /* pos.index: the read index, unless rejected */
	RAFT_TIMEOUT_NOW,  /* leadership transfer: stand for election at once */
	/* Read leases (read_lease.h). pos: the last entry that the sender has
	 * revoked. round: the number of the lease holder's start, in both. */
	RAFT_READ_LEASE_REPORT,
	RAFT_READ_LEASE_GRANT,
};

/* Why a leader refuses a read lease (read_lease.h). */
enum raft_refusal {
	RAFT_REFUSAL_NONE,
	RAFT_REFUSAL_DELAY,  /* the member has delayed writes (RL5, RL6) */
	RAFT_REFUSAL_BEHIND, /* it has not revoked all that is committed */
	RAFT_REFUSAL_LEADER, /* the leader has no lease itself, or hands over */
	RAFT_REFUSALS,
};

/* Why a node refuses its vote or pre-vote. election_judge() explains each reason. */
enum raft_veto {
	RAFT_VETO_NONE,
	RAFT_VETO_OLD_TERM,
	RAFT_VETO_VOTED,
	RAFT_VETO_LOG_BEHIND,
	RAFT_VETO_HAS_LEADER,
	RAFT_VETO_DISK_STALLED,
	RAFT_VETO_LOADING,
	RAFT_VETO_REPAIR,
	RAFT_VETO_LEADS,
	RAFT_VETO_PROMISED,
	RAFT_VETO_QUIET,
	RAFT_VETO_SUSPECT,
	RAFT_VETO_MISSING_VOTER,
	RAFT_VETO_FORGOTTEN_TERM,
	RAFT_VETO_LACKS_ACKED,
	RAFT_VETO_LACKS_GREETED,
};

/* One flat struct for all kinds. Fields that a kind does not use are 0.
 *
 * In an APPEND_REPLY that accepts, pos.index is the last entry that matches the
 * leader's log and is durable. `last` is the last entry that matches, durable
 * or not, so it is at least pos.index.
 *
 * In an APPEND_REPLY that rejects, pos is the conflict hint (Raft paper,
 * section 5.3): the logs can agree only at or below pos.index, whose term at
 * the sender is pos.term. `last` echoes the pos.index that was rejected. By
 * that the leader tells a late rejection from the answer to its newest probe
 * (pitfall 25).
 *
 * Every APPEND carries the leader's newest read round, and the reply echoes it.
 * A reply acknowledges the leadership for all rounds up to that one. Rounds begin
 * at 1, so a reply with round 0 acknowledges none (voter_wait.h, VW3). */
struct raft_msg {
	enum raft_msg_kind kind;
	raft_id from;
	raft_id to;
	raft_term term;
	struct raft_pos pos;
	raft_index last;
	/* APPEND: the leader's commit index. APPEND_REPLY: the applied index of
	 * the sender. */
	raft_index commit;
	raft_index settled;	 /* APPEND: every member has saved up to here */
	struct raft_offer offer; /* APPEND */
	uint64_t round; /* of reads; READ, READ_REPLY: of the request */
	/* Replies other than READ_REPLY: the number of the sender's repair; 0:
	 * the sender is not under repair. An APPEND echoes the number to the
	 * member, with the repair target: the log index that the member must
	 * reach before it votes again (repair.c). */
	uint64_t repair;
	raft_index repair_target;
	/* APPEND to a member whose log is not known to agree (divergence.c):
	 * the first entry of the leader's term, and the time of the entry at
	 * pos, which the driver fills in. 0: not told. */
	raft_index term_start;
	uint64_t pos_time_ns;
	/* APPEND without entries: the acked index of any one member.
	 * (Pre-)votes and their replies: that of the receiver. */
	struct raft_acked_index acked_index;
	/* By the lease holder's clock. READ_LEASE_REPORT: when it asked for a read
	 * lease.
	 * READ_LEASE_GRANT: when the lease ends. */
	raft_ms time;
	/* READ_LEASE_GRANT: no lease is granted, and `time` is 0. */
	enum raft_refusal refusal;
	enum raft_veto
		veto; /* of a refused (pre-)vote; only for traces, not sent */
	/* A reply refuses. READ: the sender objects to the leader's log
	 * (divergence.c, DV3). */
	bool reject;
	/* READ: the leader may answer from its leader lease. READ_LEASE_REPORT:
	 * the sender asks for a read lease. */
	bool lease;
	/* VOTE: the leader has told the candidate to stand. Voters then grant
	 * the vote although they have just heard that leader (pitfall 59). */
	bool transfer;
	/* APPEND_REPLY that accepts: the sender asks for offers
	 * (early_commit.c). */
	bool takes_offers;
	bool has_slow_link; /* not sent: the receiver's driver sets it */
	/* Likewise: the sender has lately got entries without their payload
	 * (raft/transport/references.h). */
	bool gets_references;
	/* APPEND without entries: pos is an entry that the receiver is known to
	 * have, so this message may overtake entries that are still on their
	 * way. The flag is for the sender's driver and is not sent. */
	bool ahead;
};

const char *raft_msg_text(enum raft_msg_kind kind);
const char *raft_veto_text(enum raft_veto veto);

#endif
