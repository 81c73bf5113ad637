/* SPDX-License-Identifier: Apache-2.0 */
/* status.h - the state of the core, for the driver and for users.
 *
 * New enumerators are only ever appended. */
#ifndef RAFT_CORE_STATUS_H
#define RAFT_CORE_STATUS_H

#include "base/check.h"
#include "raft/core/message.h"

struct raft;

enum raft_role {
	RAFT_FOLLOWER,
	RAFT_PRECANDIDATE,
	RAFT_CANDIDATE,
	RAFT_LEADER,
};

/* Why the role or the term changed, for the log line that reports it. */
enum raft_reason {
	RAFT_BECAUSE_STARTED,
	RAFT_BECAUSE_ELECTION_TIMEOUT,
	RAFT_BECAUSE_PREVOTE_WON,
	RAFT_BECAUSE_PREVOTE_LOST,
	RAFT_BECAUSE_VOTE_WON,
	RAFT_BECAUSE_HIGHER_TERM,
	RAFT_BECAUSE_LEADER_HEARD, /* a message of this term's leader came */
	RAFT_BECAUSE_NO_QUORUM,	   /* check-quorum: no majority has answered */
	RAFT_BECAUSE_DISK_STALLED,
	RAFT_BECAUSE_TRANSFER, /* the leader has told this node to stand */
	RAFT_BECAUSE_REMOVED,  /* this leader is no longer a voter */
	/* This leader told another voter to stand, and that one was not
	 * elected. Only a new term gives the leader its leader lease again. */
	RAFT_BECAUSE_TRANSFER_FAILED,
	/* This node was a candidate or the leader, and lacks entries that it
	 * had acknowledged (acked_index.h). */
	RAFT_BECAUSE_WENT_BACK,
	/* The leader's committed entries contradict this node's
	 * (divergence.c). */
	RAFT_BECAUSE_CONTRADICTED,
	RAFT_BECAUSE_DIVERGED,
};

struct raft_counters {
	uint64_t elections_started, elections_won, step_downs;
	uint64_t prevotes_refused, votes_refused;
	uint64_t appends_sent, appends_rejected, messages_ignored;
	uint64_t proposals_refused;
};

struct raft_status {
	raft_id self;
	enum raft_role role;
	raft_term term;
	raft_id vote;
	raft_id leader;	  /* 0: unknown */
	raft_index first; /* entry of the log that this node still has */
	raft_index last;
	raft_index saved; /* durable here */
	raft_index commit;
	raft_index applied;
	raft_index settled; /* every member has saved up to here */
	/* Before this time no other node can be elected. 0: there is no leader
	 * lease. */
	raft_ms leader_lease_until;
	/* Before this time the leader may answer reads at `commit` without a
	 * message to others. It is the end of the leader lease, or 0 while a
	 * follower may have committed more (early_commit.c). */
	raft_ms read_at_commit_until;
	/* This node's read lease (read_lease.h): when it ends, until when the
	 * leader may wait for this node's reports, and whether the log has
	 * entries that RAFT_EV_READ_LEASE has not called revoked. */
	raft_ms read_lease_until;
	raft_ms read_lease_binds_until;
	bool unrevoked;
	/* Why the leader has refused the last request for a read lease, if the
	 * node still wants one. */
	enum raft_refusal read_lease_refusal;
	raft_ms leader_heard; /* follower: when it last heard its leader */
	uint32_t voters;
	/* Leader: how many voters, itself included, have answered within the
	 * last election_ms. */
	uint32_t voters_heard;
	uint64_t uncommitted_bytes;
	bool disk_stalled;
	raft_index members_index; /* entry of the configuration in force */
	bool members_committed;	  /* that entry is committed */
	bool joint;
	/* Leader: the joint configuration in force is committed, so the driver
	 * must propose the CHANGE that leaves it. This follows from the state
	 * and not from an event that could be missed (tests/PITFALLS.md,
	 * 36). */
	bool leave_due;
	raft_id transfer_target; /* of the leadership transfer; 0: none */
	bool loading;	/* a snapshot, from its acceptance to SNAP_LOADED */
	bool repairing; /* the node does not vote: see raft_boot.repair */
	/* If repairing: the node votes again once its log is durable up to
	 * here. 0: not known yet. */
	raft_index repair_target;
	/* The node's disk has gone back in time: the node had acknowledged the
	 * log up to here and no longer has it (acked_index.h). index 0: no. */
	struct raft_pos lost;
	/* The driver may record that the disk is in use, so that the next start
	 * does not take it for old (raft_boot.old). */
	bool is_disk_current;
	/* The disk may be old, so the node still waits for the other voters, or
	 * for their entries, before it takes full part in elections. */
	bool awaits_voters;
	bool is_copy; /* raft_boot.is_copy, until its wait is over */
	/* The node whose committed entries contradict this one's; 0: none is
	 * known. If has_diverged, this node is in the minority and takes part
	 * in nothing any more (divergence.c). */
	raft_id suspect;
	bool has_diverged;
	struct raft_counters counters;
};

void raft_status(const struct raft *r, struct raft_status *status);

/* One member as the leader sees it. */
struct raft_peer_status {
	raft_id id;
	bool learner;
	raft_index match;
	raft_index applied;
	raft_ms heard;	   /* when it last replied; 0: never */
	const char *state; /* "probe", "replicate", "snapshot" */
	bool repairing;
	/* It replies, but counts for no majority (voter_wait.h, VW3). */
	bool is_waiting;
};
/* STATUS_NOT_FOUND: this node is not the leader, or has no such member. */
[[nodiscard]] int raft_peer(const struct raft *r, raft_id id,
			    struct raft_peer_status *status);

const char *raft_role_text(enum raft_role role);
const char *raft_reason_text(enum raft_reason reason);
const char *raft_refusal_text(enum raft_refusal refusal); /* one word, or "" */

#endif
