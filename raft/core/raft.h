/* SPDX-License-Identifier: Apache-2.0 */
/* raft.h - the interface of the Raft core.
 *
 * The core is a deterministic state machine: one event in, an ordered list of
 * actions out. It reads no clock, does no I/O and allocates no memory. It does
 * not know what an entry contains, only the terms of the log and the sizes of
 * recent entries. Its state is flat memory, which may be copied and hashed.
 *
 * The driver must meet these conditions:
 *   D1  It passes events in one order, and their `now` never falls.
 *   D2  It carries out the actions in the order given, each only once the save
 *       numbered `after` is durable (0: at once). It makes saves durable
 *       strictly in the order of their numbers, each as one atomic record.
 *   D3  It collects the entries of a SEND before the next step, because that
 *       step may truncate them.
 *   D4  It calls raft_step() with RAFT_EV_CLOCK at raft_deadline() or soon
 *       after.
 *   D5  It makes the process exit when a save fails. There is no event for
 *       that.
 *   D6  It publishes the commit index and the leases (raft_status()) before it
 *       carries out the actions.
 *
 * Sources: Raft paper, figure 2 and section 7; Raft thesis, sections 3.10, 6.2,
 * 6.4 and 9.6 and chapter 4 (both: tests/PITFALLS.md).
 * New enumerators are only ever appended. */
#ifndef RAFT_CORE_RAFT_H
#define RAFT_CORE_RAFT_H

#include <stddef.h>
#include <stdint.h>

#include "base/check.h"
#include "base/limits.h"
#include "base/status.h"
#include "raft/core/message.h"
#include "raft/core/status.h"

typedef uint64_t raft_seq; /* number of a save, from 1; 0: none */

/* The term and the vote, which must survive a crash as one record (Raft paper,
 * section 5.1). */
struct raft_hard {
	raft_term term;
	raft_id vote; /* in this term; 0: none */
};

/* Successive log entries of the same term. The run ends at `last` and begins
 * after the last entry of the run before it. */
struct raft_run {
	raft_term term;
	raft_index last;
};

/* A configuration (Raft thesis, section 4.3). It is in force from the moment
 * its entry is appended. If outgoing_count > 0, the configuration is joint:
 * `voters` is C_new, `outgoing` is C_old, and every decision needs a majority
 * of each. Each list is sorted and has no duplicates. A learner is in neither
 * list of voters. There are at most LIMIT_PEERS members in all. */
struct raft_members {
	uint32_t voter_count;
	uint32_t outgoing_count;
	uint32_t learner_count;
	/* Bit i: voters[i] is marked as one that should not lead. Such a voter
	 * stands later than the others and is the last choice for a transfer.
	 * Safety does not depend on this. */
	uint32_t marked;
	raft_id voters[LIMIT_VOTERS];
	raft_id outgoing[LIMIT_VOTERS];
	raft_id learners[LIMIT_PEERS];
};

/* A configuration and the entry that holds it. index 0: none. */
struct raft_change {
	raft_index index;
	struct raft_members members;
};

/* --- Events --------------------------------------------------------------- */

enum raft_event_kind {
	RAFT_EV_CLOCK, /* only `now` */
	RAFT_EV_RECV,
	RAFT_EV_PROPOSE,
	RAFT_EV_READ,
	RAFT_EV_SAVED,
	RAFT_EV_APPLIED,
	RAFT_EV_LINK,
	RAFT_EV_COMPACTED,
	RAFT_EV_CHANGE,
	RAFT_EV_TRANSFER,
	RAFT_EV_SNAP_SENT,
	RAFT_EV_SNAP_RECEIVED,
	RAFT_EV_SNAP_LOADED,
	RAFT_EV_READ_LEASE,
	RAFT_EV_DATA_ARRIVED,
	RAFT_EV_MOVE_CONFIRMED, /* ends the wait of a copy (voter_wait.h, VW6) */
};

/* What a peer says when it connects: its term, the end of its log, and the
 * acked index that it has for this node. What its release does not send is 0. */
struct raft_greeting {
	raft_term term;
	struct raft_pos last;
	struct raft_acked_index acked_index;
	struct raft_pos open_offer; /* raft_open_offer() */
	raft_index members_index;   /* of its configuration in force */
	uint64_t voters_digest;	    /* raft_voters_digest() */
};

struct raft_event {
	enum raft_event_kind kind;
	raft_ms now;
	union {
		struct {
			struct raft_msg msg;
			/* The entries of an APPEND: their terms, as runs
			 * that end at msg.last, and their payload sizes. */
			const struct raft_run *runs;
			size_t run_count;
			const uint32_t *sizes;
			/* The configurations among these entries, in the
			 * order of the log. */
			const struct raft_change *changes;
			size_t change_count;
			/* APPEND: this log has an entry with the index and
			 * term of msg.pos, but not with msg.pos_time_ns. */
			bool is_other_entry;
		} recv;
		struct {
			/* Append `count` entries of these payload sizes,
			 * either all or none. */
			const uint32_t *sizes;
			size_t count;
			/* The members that have forwarded some of them. */
			const raft_id *origins;
			size_t origin_count;
			/* Who waits for them (read_lease.h, RL5): only this
			 * member, which may be the leader. 0: several do. */
			raft_id proposer;
			bool is_background; /* no caller waits for them */
		} propose;
		struct {
			/* Of the caller; the action echoes it. */
			uint64_t ticket;
			bool lease; /* the leader lease may answer it */
		} read;
		struct {
			raft_seq seq; /* this save and all before are durable */
		} saved;
		struct {
			raft_index index; /* the state has all up to here */
		} applied;
		struct {
			raft_id peer;
			bool up; /* the connection was opened; else: lost */
			/* The peer has greeted and hung up, because it has
			 * diverged. */
			bool has_diverged;
			/* The peer has not recorded that this copy succeeds its
			 * original, or it knows a successor of this disk
			 * (voter_wait.h, VW8). */
			bool is_unaware, knows_successor;
			struct raft_greeting greeting; /* if up or diverged */
		} link;
		struct {
			raft_index index; /* the log now begins after it */
			raft_term term;	  /* of the entry at index */
		} compacted;
		struct {
			/* Append this configuration, in an entry of `size`
			 * bytes. Borrowed for this step. */
			const struct raft_members *members;
			uint32_t size;
		} change;
		struct {
			raft_id target; /* a voter; 0: the core chooses */
		} transfer;
		struct {
			/* Leader: the transmission that DO_SEND_SNAP asked for
			 * has ended. ok: the peer has everything up to index.
			 */
			raft_id peer;
			raft_index index;
			bool ok;
		} snap_sent;
		struct {
			/* A complete snapshot from `from`, the leader of
			 * `term`, is verified and durable in its staging
			 * directory. It ends at pos. `change` is the
			 * configuration in force there, borrowed for this step.
			 * DO_LOAD_SNAP may have to wait for saves, but
			 * status.loading tells at once whether it follows. */
			raft_id from;
			raft_term term;
			struct raft_pos pos;
			const struct raft_change *change;
			/* The driver has reason to take it for the end of
			 * another history than this node's. */
			bool is_other_history;
		} snap_received;
		struct {
			/* DO_LOAD_SNAP is carried out: the state and the log
			 * are durably those of the snapshot. */
			struct raft_pos pos;
		} snap_loaded;
		struct {
			/* From now on the node wants a read lease, or not
			 * (read_lease.h). All members must support read
			 * leases. */
			bool wanted;
			bool revoked; /* is every entry of the log revoked? */
		} read_lease;
		struct {
			raft_id peer; /* its messages may wait behind data */
			raft_ms when;
		} data_arrived;
	};
};

/* --- Actions -------------------------------------------------------------- */

/* Where the payloads of a save come from. */
enum raft_source {
	RAFT_FROM_NOTHING,  /* no entries, only the other fields of the save */
	RAFT_FROM_PROPOSAL, /* all proposals of the event */
	RAFT_FROM_MESSAGE, /* the entries (keep, last] of the event's message */
	RAFT_FROM_NOOP,	   /* one entry, the no-op of a new leader */
	RAFT_FROM_CHANGE,  /* one entry, the configuration of the event */
};

enum raft_action_kind {
	RAFT_DO_SAVE,
	RAFT_DO_SEND,
	RAFT_DO_APPLY,
	RAFT_DO_READ,
	RAFT_DO_ROLE,
	RAFT_DO_MEMBERS,
	RAFT_DO_SEND_SNAP,
	RAFT_DO_LOAD_SNAP,
};

struct raft_action {
	enum raft_action_kind kind;
	raft_seq after; /* wait until this save is durable; 0: do not wait */
	union {
		/* Discard the entries above keep, append (keep, last], and save
		 * the term, the vote and the commit index with them. A step has
		 * at most one save. */
		struct {
			raft_seq seq;
			struct raft_hard hard;
			raft_index keep;
			raft_index last;
			raft_index commit;
			enum raft_source source;
		} save;
		struct raft_msg send;
		/* Apply these entries. They are committed, and durable on this
		 * node once `after` is. A core hands out each index exactly
		 * once and in order, except those that a loaded snapshot
		 * covers. */
		struct {
			raft_index first;
			raft_index last;
		} apply;
		/* The answer to a READ; each accepted ticket gets exactly one.
		 * status 0: the read is linearizable once the state has applied
		 * index. STATUS_NOT_LEADER: this node has lost its leader.
		 * STATUS_NO_QUORUM: the leader could not confirm that it still
		 * leads. */
		struct {
			uint64_t ticket;
			raft_index index;
			int status;
		} read;
		/* The role, the term or the leader has changed to this. */
		struct {
			enum raft_role role;
			raft_term term;
			raft_id leader;
			enum raft_reason reason;
		} role;
		/* The configuration of the entry at index is now in force,
		 * because it was appended or a later one was truncated. If
		 * index is not above the log's base, the configuration is that
		 * of the state. */
		struct {
			raft_index index;
		} members;
		/* Leader: the member `to` needs entries that the log no longer
		 * has. Send it a snapshot that reaches the log's base or
		 * further, one at a time, and always report the end with
		 * SNAP_SENT. After a new election this action may come again
		 * before that report. One SNAP_SENT then answers both. */
		struct {
			raft_id to;
		} send_snap;
		/* Replace the state by the staged snapshot that ends at pos,
		 * and the log by an empty one that begins after pos. Even
		 * after a crash, either both are replaced or neither. Then
		 * report SNAP_LOADED. Until then the core saves, applies and
		 * acknowledges nothing. All earlier saves are durable before
		 * this action is due. */
		struct {
			struct raft_pos pos;
		} load_snap;
	};
};

/* An array of the caller. It has space for raft_actions_max() actions, the most
 * that one step can need. */
struct raft_out {
	struct raft_action *actions;
	size_t count;
	size_t capacity;
};

/* --- Creating and stepping ------------------------------------------------ */

struct raft_config {
	raft_id self;
	uint64_t seed; /* of the random election timeouts */
	uint32_t heartbeat_ms;
	uint32_t election_ms; /* timeouts are drawn from [this, twice this) */
	uint32_t lease_ms;    /* below election_ms by the clock drift allowed */
	uint32_t disk_stall_ms;
	/* An idle member learns of a commit at most so much later. */
	uint32_t notice_ms;
	/* The same for the entries and commits of an idle learner; 0: as for a voter. */
	uint32_t learner_batch_ms;
	/* A save that takes so long is slow (commit_notice.c). */
	uint32_t slow_save_ms;
	uint32_t message_entries; /* at most so many in one APPEND */
	/* The payload of one APPEND. A single entry may be larger. */
	uint32_t message_bytes;
	/* To one peer, <= LIMIT_INFLIGHT_MESSAGES. */
	uint32_t inflight_messages;
	uint32_t inflight_bytes;
	/* Payload in flight to all peers together. Each peer has an equal part,
	 * so slow ones take nothing from the others. 0: no limit. */
	uint64_t inflight_all_bytes;
	/* Limit what is in flight to a peer to what its link has lately carried
	 * in a quarter of election_ms (flight.h). A single entry may be
	 * larger. */
	bool adapts;
	/* A leader with more than this uncommitted refuses proposals with
	 * STATUS_FULL. */
	uint64_t uncommitted_bytes;
};

/* Memory for the sizes of more entries than the core has space for itself. */
enum { RAFT_OWN_SIZES = 65536 };
struct raft_size_ring {
	uint32_t *at;	 /* nullptr: none */
	size_t capacity; /* RAFT_OWN_SIZES times a power of two */
};

/* What the driver has found on disk. */
struct raft_boot {
	raft_ms now;
	struct raft_hard hard;
	/* The two newest configurations of the log and the state: the one in
	 * force, whose index is at most the log's last, and the one before it.
	 * The latter is committed, or there is none (index 0, no voters). */
	struct raft_members members;
	raft_index members_index;
	struct raft_change before;
	struct raft_pos base; /* the entry before the log's first, or {0, 0} */
	const struct raft_run *runs; /* of the log, above base */
	size_t run_count;
	const uint32_t *sizes; /* of its last size_count entries */
	size_t size_count;
	struct raft_size_ring size_ring; /* as for raft_lend_size_ring() */
	raft_index commit;  /* saved commit index, at most the log's last */
	raft_index applied; /* of the state, at most commit */
	bool fresh; /* the node has never voted or acknowledged an entry */
	bool read_leases; /* the node may have granted read leases */
	/* What raft_acked_indexes() returned before the restart. Missing or
	 * outdated acked indexes do no harm to a node that has lost nothing. */
	const struct raft_acked_index *acked_indexes;
	size_t acked_index_count; /* at most LIMIT_PEERS */
	/* The disk was last known to be current long ago. It may have been restored
	 * from an image, and the members that know this may not have connected yet. */
	bool old;
	/* The disk is known to be a copy, so its original may have gone on (voter_wait.h, VW6). */
	bool is_copy;
	/* Not 0: the node is under repair. It has lost its log or its state to
	 * damage, and does not vote until it has everything again (repair.c).
	 * `hard` is as it was before the loss; the other fields describe what
	 * there is now. Each start uses a different number. */
	uint64_t repair;
	bool has_diverged; /* raft_status said so before the restart */
};

struct raft;

/* How many bytes of memory raft_init() needs. */
size_t raft_size(void);
/* How many actions one step can need: the capacity of struct raft_out. */
size_t raft_actions_max(void);

/* Make a core in `memory`, which has raft_size() bytes, is aligned as by
 * malloc() and stays the core's until the caller drops the core. The arrays of
 * `boot` are borrowed for the call.
 *
 * A node that is not in its own configuration never stands for election. It
 * still follows, acknowledges and votes when asked, because it may be a member
 * without knowing it yet (pitfall 13). So the driver must refuse messages
 * from nodes of other clusters, and those to an incarnation that was never
 * added.
 *
 * A restarted voter grants no (pre-)vote for election_ms, because a leader
 * lease may still rely on an answer that it gave before it stopped. There are
 * two exceptions: a fresh node whose disk is not old, and a node that has been
 * the only voter since the founding, or since before it last won an election,
 * unless it may have granted read leases.
 *
 * A contradiction in `boot`, such as commit > last, is a bug: the driver has
 * verified the log. */
struct raft *raft_init(void *memory, const struct raft_config *config,
		       const struct raft_boot *boot);

/* Advance r by one event. `ev` is borrowed for the call. `out` is overwritten
 * with the actions, which hold no pointers. Equal states and events give equal
 * actions.
 *
 * Return 0, or the reason why a request of this node was refused. A refused
 * request has no effect, but there may still be actions, because time has
 * passed.
 *   PROPOSE
 *     STATUS_NOT_LEADER
 *     STATUS_FULL       too much is uncommitted, or the log has too many terms
 *     STATUS_PENDING    a leadership transfer is in progress
 *   READ
 *     STATUS_NOT_LEADER no leader is known
 *     STATUS_FULL       LIMIT_READS reads are waiting
 *   CHANGE
 *     STATUS_NOT_LEADER
 *     STATUS_NOT_READY  no entry of this term is committed yet
 *     STATUS_PENDING    the configuration in force is not committed yet, or a
 *                       leadership transfer is in progress
 *     STATUS_FULL       as for PROPOSE
 *     STATUS_INVALID    the configuration cannot follow the one in force.
 *                       One that is not joint must keep the same `voters`: it
 *                       changes learners or leaves a joint one. A joint one
 *                       must follow one that is not joint, and must have the
 *                       old `voters` as its `outgoing`.
 *   TRANSFER
 *     STATUS_NOT_LEADER
 *     STATUS_NOT_READY  no entry of this term is committed yet, and the event
 *                       names no target that has one
 *     STATUS_PENDING    another leadership transfer is in progress
 *     STATUS_NOT_FOUND  the target is this node, is no voter, is about to lose
 *                       its vote, or is under repair; target 0: there is no
 *                       voter that could lead
 *   SNAP_RECEIVED
 *     STATUS_NOT_LEADER `from` is not the leader of the newest term that this
 *                       node knows of, or their logs contradict each other
 *                       (divergence.c)
 *     STATUS_PENDING    another snapshot is being loaded
 *     STATUS_INVALID    no leader can have sent this snapshot
 *     0                 The snapshot will be loaded, or this node has all of it
 *                       already. In the first case the driver reports success
 *                       to the sender only once the snapshot is loaded.
 * What a peer sends is never an error: the core obeys it, or counts and ignores
 * it. */
int raft_step(struct raft *r, const struct raft_event *ev,
	      struct raft_out *out);

/* Lend the core a larger ring, until the next call or until the core is dropped.
 * Entries whose sizes the core has had to forget are sent slowly (sizes.h). */
void raft_lend_size_ring(struct raft *r, struct raft_size_ring ring);

/* When the next RAFT_EV_CLOCK is due (D4). */
raft_ms raft_deadline(const struct raft *r);

/* --- State ---------------------------------------------------------------- */

/* The acked index that this node has for a member. The driver sends it when it
 * connects to that member. */
struct raft_acked_index raft_acked_index_of(const struct raft *r, raft_id id);
/* The highest offer that this node has made as a leader, if it does not know
 * that entry to be committed (voter_wait.h, VW5). index 0: there is none. The
 * driver sends it when it connects to a member. */
struct raft_pos raft_open_offer(const struct raft *r);
/* A number that stands for the voters in force (voter_wait.h, VW7). It is sent likewise. */
uint64_t raft_voters_digest(const struct raft *r);
/* Fill in all acked indexes and return their number. The driver saves them now
 * and then for the next raft_boot. */
size_t raft_acked_indexes(const struct raft *r,
			  struct raft_acked_index acked_indexes[LIMIT_PEERS]);

/* The term of the entry at index. 0: neither the log nor its base has it. */
raft_term raft_term_at(const struct raft *r, raft_index index);
const struct raft_members *raft_members(const struct raft *r);
/* Does a member other than `except` answer this leader, but lack over `bytes` of the entries
 * before index? */
bool raft_has_lagging_member(const struct raft *r, raft_id except,
			     raft_index index, uint64_t bytes);

/* CHECK the invariants of the state, which check.c lists. The driver and every
 * test call this after each step, in every build. */
void raft_check(const struct raft *r);

#endif
