/* SPDX-License-Identifier: Apache-2.0 */
/* raft_internal.h - the state of the core and the functions that its files
 * share.
 *
 * The state is one flat struct, which changes only within raft_step(). Each
 * step handles the event first, then the timeouts. After that it adds the
 * messages, the entries to apply and the one save that result.
 *
 * A message may contain a promise. So it is sent only after the term and the
 * vote on which it is based are durable (action_send()). */
#ifndef RAFT_CORE_RAFT_INTERNAL_H
#define RAFT_CORE_RAFT_INTERNAL_H

#include "raft/core/extensions/read_lease.h"
#include "raft/core/min_max.h"
#include "raft/core/progress.h"
#include "raft/core/quorum.h"
#include "raft/core/raft.h"
#include "raft/core/runs.h"
#include "raft/core/sizes.h"

constexpr uint64_t RAFT_NEVER = UINT64_MAX;

enum {
	SAVES_MAX = 256,  /* unfinished saves that are told apart */
	ROUNDS_MAX = 256, /* read rounds whose send time is remembered */
	BURST_MAX = 4,	  /* messages with entries to one peer in one step */
};

/* --- Saves (save.c) ------------------------------------------------------- */

/* An unfinished save. Once it is done, the log as it is now is durable up to
 * `last`. A later truncation lowers `last` (tests/PITFALLS.md, 22). */
struct save {
	raft_seq seq;
	raft_index last;
	raft_ms since;
};

struct saves {
	raft_seq newest;  /* the last number given out */
	raft_seq durable; /* this save and all before it are durable */
	raft_seq hard;	  /* the first save with the present term and vote */
	raft_index index; /* the log is durable up to here */
	uint32_t head;
	uint32_t count;
	struct save ring[SAVES_MAX];
};

/* The save of the present step. Its number will be newest + 1. */
struct save_stage {
	bool used;
	size_t action; /* its place in out */
	raft_index keep;
	enum raft_source source;
};

/* --- Reads (read_index.c) ------------------------------------------------- */

/* A read of this node that waits. */
struct read_ticket {
	uint64_t ticket;
	/* Leader: the read round that confirms it; 0: the leader lease has.
	 * Follower: the number of the request that was sent for it; 0: none
	 * yet. */
	uint64_t round;
	raft_index index; /* leader: its read index */
	bool lease;
};

struct reads {
	uint32_t count;
	struct read_ticket ticket[LIMIT_READS]; /* in order of arrival */
	/* Follower: the newest request to the leader. No number is used twice,
	 * not even after a restart (pitfall 56). */
	uint64_t number;
	bool asking; /* that request is not answered yet */
	bool lease;  /* the leader may answer it from the leader lease */
	raft_ms asked;
	/* Leader: the number of rounds so far, and when the last ones were
	 * sent. */
	uint64_t round;
	raft_ms sent[ROUNDS_MAX];
};

/* --- Leadership transfer (transfer.c) ------------------------------------- */

struct transfer {
	raft_id target; /* 0: none is in progress */
	raft_ms until;	/* the leader then gives up */
	bool told;	/* the target has been sent TIMEOUT_NOW */
};

/* --- The core ------------------------------------------------------------- */

struct raft {
	struct raft_config config;
	struct raft_out *out; /* of the step in progress, else nullptr */
	raft_ms now;
	uint64_t random;

	struct raft_hard hard; /* currentTerm and votedFor */
	enum raft_role role;
	raft_id leader;
	enum raft_reason reason; /* of the last change */

	/* The configuration in force, which is in the entry at members_index,
	 * and the one before it. index 0 and no voters: none. */
	struct raft_members members;
	raft_index members_index;
	struct raft_change before;
	bool members_changed; /* in this step */

	/* All members, in no order. If this node is one, its own match is what
	 * is durable here. */
	uint32_t peer_count;
	struct raft_progress peer[LIMIT_PEERS];

	/* The snapshot that is being loaded; pos.index 0: none. */
	struct raft_pos loading;
	struct raft_change loading_change;

	raft_ms election_due;
	/* A restarted voter or a former leader grants no vote until then. */
	raft_ms quiet_until;
	/* The leader that this node last heard, in any term, and when. For
	 * election_ms after that, the node has promised it to vote for no other
	 * (Raft thesis, section 6.4.1). */
	raft_id heard_from;
	raft_ms heard;
	uint64_t round_heard; /* the leader's newest round acknowledged */

	struct runs runs; /* log[]: only the terms of the entries */
	struct sizes sizes;
	raft_index commit;   /* commitIndex */
	raft_index applying; /* the last entry given to the driver to apply */
	raft_index applied;  /* lastApplied, as the driver has reported it */
	raft_index settled;

	/* Leader. */
	raft_index noop;      /* the first entry of its term */
	uint64_t uncommitted; /* bytes */
	raft_ms heartbeat_due;
	struct transfer transfer;
	/* For this term: another voter was told to stand. */
	bool leader_lease_over;

	struct saves saves;
	struct save_stage stage;
	struct reads reads;
	struct raft_counters counters;

	/* The extensions (raft/README.md). */
	struct acked_indexes acked_indexes;
	struct voter_wait voter_wait;
	struct divergence divergence;
	struct repair repair;
	struct early_commit early_commit;
	struct commit_notice commit_notice;
	struct read_lease_grants grants;
	struct read_lease_held read_lease;
};

/* Actions (step.c). */
struct raft_action *action_add(struct raft *r, enum raft_action_kind kind,
			       raft_seq after);
/* Send msg once the present term and vote and the save `after` are durable.
 * `from` is filled in, and so is `term` if it is 0. */
void action_send(struct raft *r, struct raft_msg msg, raft_seq after);

/* Saves. */
void save_init(struct raft *r);
/* Add the term and the vote, or entries, to the save of this step. Return its
 * number. */
raft_seq save_hard(struct raft *r);
raft_seq save_entries(struct raft *r, raft_index keep, enum raft_source source);
/* The log was truncated to keep, so earlier saves cover nothing above it. */
void save_truncate(struct raft *r, raft_index keep);
void save_seal(struct raft *r); /* complete the save at the end of a step */
void save_done(struct raft *r, raft_seq seq);
/* The save that makes the entries up to index durable. 0: they are durable. */
raft_seq save_covering(const struct raft *r, raft_index index);
/* The save of the present term and vote. 0: they are durable. */
raft_seq save_of_hard(const struct raft *r);
raft_seq save_of_all(const struct raft *r); /* 0: no save is unfinished */
/* Where the log would end after a crash. */
struct raft_pos save_durable_end(const struct raft *r);
/* When the oldest save counts as stalled. RAFT_NEVER: none is unfinished. */
raft_ms save_overdue_at(const struct raft *r);
bool save_stalled(const struct raft *r);
/* A snapshot has replaced the log. */
void save_reset(struct raft *r);

/* Members. */
bool members_are_valid(const struct raft_members *members);
void members_init(struct raft *r, const struct raft_boot *boot);
/* The entry at index has just been appended and is this configuration. */
void members_append(struct raft *r, raft_index index,
		    const struct raft_members *members);
void members_truncate(struct raft *r, raft_index keep);
void members_load(struct raft *r, const struct raft_change *change);
/* Tell the driver of a new configuration. */
void members_tell(struct raft *r);
/* Forget what is known of the members' logs, for a new leader. */
void members_renew(struct raft *r);
struct raft_progress *members_find(struct raft *r, raft_id id); /* or nullptr */
struct raft_progress *members_self(struct raft *r);		/* or nullptr */
bool members_is_self(const struct raft *r, const struct raft_progress *p);
bool members_is_voter(const struct raft *r); /* this node, in either half */
/* Is this node a voter, or was it one in the last committed configuration
 * (pitfall 40)? */
bool members_may_stand(const struct raft *r);
bool members_is_lone_voter(const struct raft *r); /* this node, no other */
/* Is this a marked voter, while some other voter is not marked? */
bool members_avoids_leading(const struct raft *r, raft_id id);

/* The greatest value that a majority of the voters has reached, or a majority
 * of each half of a joint configuration. There must be voters. */
typedef uint64_t (*members_value)(const struct raft *r,
				  const struct raft_progress *p);
uint64_t members_agree(const struct raft *r, members_value value);
/* The result of the election, by the members' answers so far. */
enum quorum_verdict members_elect(const struct raft *r);

/* Elections. After a restart even the only voter may have to wait. A leader that
 * has removed itself may still answer reads under a lease that this node has
 * acknowledged (election.c, has_led_alone()). */
void election_init(struct raft *r, const struct raft_boot *boot);
void election_on_prevote(struct raft *r, const struct raft_msg *m);
void election_on_prevote_reply(struct raft *r, const struct raft_msg *m);
void election_on_vote(struct raft *r, const struct raft_msg *m);
void election_on_timeout_now(struct raft *r, const struct raft_msg *m);
void election_on_vote_reply(struct raft *r, const struct raft_msg *m);
void election_on_saved(struct raft *r);
void election_on_clock(struct raft *r);
void election_follow(struct raft *r, raft_term term, raft_id leader,
		     enum raft_reason reason);
/* The leader of `term`, which is this node's term or a later one, has sent
 * something. */
void election_hear(struct raft *r, raft_term term, raft_id leader);
void election_delay(struct raft *r); /* draw the next election timeout */
/* A leader without a leader lease may stand again, because a new term gives it
 * one. */
bool election_may_renew(const struct raft *r);
void election_renew(struct raft *r);
raft_ms election_deadline(const struct raft *r);
/* Leader: the latest time since which a majority has answered. */
raft_ms election_quorum_heard(const struct raft *r);
/* Why this node refuses the (pre-)vote request m, if it does. */
enum raft_veto election_judge(const struct raft *r, const struct raft_msg *m);
/* Does it refuse m without adopting its term? */
bool election_disregards(const struct raft *r, const struct raft_msg *m);

/* The follower's side of replication. */
void append_on_append(struct raft *r, const struct raft_event *ev);
/* Can a leader have sent this append? */
bool append_is_plausible(const struct raft_event *ev);

/* The leader's side of replication. */
void replicate_on_reply(struct raft *r, const struct raft_msg *m);
void replicate_on_link(struct raft *r, raft_id peer, bool up);
/* Every member gets an APPEND in this step, with or without entries. */
void replicate_to_all(struct raft *r);
/* Send an append without entries that follows the entry `at`. ahead: see raft_msg. */
void replicate_send_empty(struct raft *r, struct raft_progress *p,
			  raft_index at, bool ahead);
/* Send one that follows the last entry sent. */
void replicate_send_heartbeat(struct raft *r, struct raft_progress *p);
void replicate_flush(struct raft *r); /* at the end of a step */
int replicate_propose(struct raft *r, const uint32_t *sizes, size_t count);
int replicate_change(struct raft *r, uint32_t size);
void replicate_noop(struct raft *r);

/* Is a log that ends at a less up-to-date than one that ends at b? The later term wins, and
 * within a term the longer log (Raft paper, section 5.4.1). */
static inline bool is_before(struct raft_pos a, struct raft_pos b)
{
	return a.term < b.term || (a.term == b.term && a.index < b.index);
}

/* Membership changes. */
int change_propose(struct raft *r, const struct raft_members *members,
		   uint32_t size);
bool change_is_leave_due(const struct raft *r);

/* Leadership transfer. */
int transfer_propose(struct raft *r, raft_id target);
bool transfer_is_on(const struct raft *r);
bool transfer_refuses_proposals(const struct raft *r);
void transfer_on_lost(struct raft *r, raft_id peer); /* the link to peer */
void transfer_on_clock(struct raft *r);
void transfer_flush(struct raft *r); /* after replicate_flush() */
raft_ms transfer_deadline(const struct raft *r);

/* Snapshots. */
bool snapshot_is_loading(const struct raft *r);
void snapshot_offer(struct raft *r, struct raft_progress *p); /* leader */
void snapshot_on_sent(struct raft *r, const struct raft_event *ev);
int snapshot_on_received(struct raft *r, const struct raft_event *ev);
void snapshot_on_loaded(struct raft *r, struct raft_pos pos);

/* Commit. */
void commit_count(struct raft *r); /* leader: a match has changed */
void commit_advance(struct raft *r, raft_index index);
void commit_settle(struct raft *r, raft_index index);
void commit_apply(struct raft *r); /* at the end of a step */

/* Reads. */
void read_init(struct raft *r);
/* The read index for a read that arrives at the leader now. */
raft_index read_index_now(const struct raft *r);
int read_local(struct raft *r, uint64_t ticket, bool lease);
void read_on_read(struct raft *r, const struct raft_msg *m);
void read_on_reply(struct raft *r, const struct raft_msg *m);
void read_begin_round(struct raft *r);
void read_acknowledged(struct raft *r, struct raft_progress *p, uint64_t round);
/* The leader is lost, or this node leads no longer: answer all waiting reads
 * with this status. */
void read_abandon(struct raft *r, int status);
void read_link_up(struct raft *r, raft_id peer);
void read_flush(struct raft *r);
raft_ms read_deadline(const struct raft *r);
raft_ms read_leader_lease_until(const struct raft *r);
/* Until when the leader may answer a read at once, with its commit index. */
raft_ms read_at_commit_until(const struct raft *r);

#endif
