/* SPDX-License-Identifier: Apache-2.0 */
/* status.h - what a node knows of itself and of its cluster. Any thread. */
#ifndef KV_STATUS_STATUS_H
#define KV_STATUS_STATUS_H

#include <string.h>

#include "base/bytes.h"
#include "base/limits.h"
#include "kv/verify/verify.h"
#include "raft/node/node_status.h"

struct kv;

/* What is left on this node of forgotten content (kv/erasure/eraser.h). */
struct kv_erasure_status {
	bool is_due;	       /* a request is not erased yet */
	bool has_failed;       /* the last pass over the tables */
	bool has_damaged;      /* the directory `damaged` was left out */
	uint64_t in_use_count; /* of objects that could not be freed */
};

struct kv_status {
	struct node_status node; /* Raft, the members, the level, snapshots */
	uint64_t taken_ms;	 /* clock_ms() when the status was taken */

	/* These fields are derived from `node`. */
	char cluster[33];			/* hex; empty before founding */
	char leader[LIMIT_NODE_NAME_BYTES + 1]; /* empty: unknown */
	bool quorum; /* a leader with a majority answers */
	/* If there is no quorum: "no quorum: " and the reason. */
	char why[256];

	char name[LIMIT_NODE_NAME_BYTES + 1];
	bool disk_low; /* this node's data disk is nearly full */
	/* Too many nodes are low on space: operations that add data are
	 * refused. */
	bool full;
	uint64_t disk_free;  /* bytes that the node may still write to it */
	uint64_t disk_bytes; /* size of that disk; 0: not known */
	uint64_t state_bytes;
	/* When the repair began whose data is in the directory `damaged`, in
	 * seconds since 1970; 0: there is no such directory. */
	uint64_t repaired_s;
	uint64_t last_backup_s;	    /* kv_last_backup_s() */
	uint64_t last_backup_age_s; /* 0 if that time is in the future */
	/* What the repair of node.damage waits for, as a phrase that follows "waits
	 * until" (kv/state/repair_turn.h). nullptr: it does not wait. */
	const char *repair_obstacle;
	bool awaits_repair_turn[LIMIT_PEERS]; /* as node.members[i] reports */
	bool cut_off;		/* fresh reads fall back, strict ones fail */
	uint64_t read_lease_ms; /* left of this node's read lease; 0: none */
	uint64_t applied;
	/* How long this node has lacked entries that its leader had applied; 0:
	 * it lacks none. */
	uint64_t behind_ms;
	uint64_t session;   /* 0: none yet */
	uint64_t proposals; /* waiting or in progress */
	bool is_stalled;    /* changes time out (kv/progress.h, PG5) */
	/* How far the wall clock of node.members[i] is off; 0: it is right, or
	 * that is not known. */
	int64_t clock_ahead_ms[LIMIT_PEERS];
	/* Some clocks are off, but no majority agrees on the time. They are
	 * compared with the leader's, which may be the wrong one. */
	bool clocks_undecided;
	struct kv_verification verification;
	struct kv_erasure_status erasure;
	/* node.members[i] is a voter that is not ready (ready_voters.h). */
	bool is_unready[LIMIT_PEERS];
	/* So many more voters may fail, whichever they are, and writes still
	 * work. 0 without a quorum. */
	unsigned tolerated_failures;
};

void kv_status(struct kv *kv, struct kv_status *status);
/* Append a text for the user that names the nodes whose wall clock is off.
 * Nothing is appended if none is known to be. */
void kv_clocks_text(const struct kv_status *status, struct buffer *out);
/* Append what the last round of verification has found. The text has no paths,
 * because every user can read the status. */
void kv_verdict_text(const struct kv_status *status, struct buffer *out);

/* --- Reading a status. `m` is one of its node.members ----------------------- */

/* Return "leader", "follower", "candidate", "founding", "joining", ... */
static inline const char *kv_status_role_text(const struct kv_status *s)
{
	if (!s->node.founded) {
		return s->node.joining ? "joining" : "founding";
	}
	return raft_role_text(s->node.raft.role);
}

/* Return "voter", "learner", "incoming", "outgoing", "invited" or
 * "founding". */
static inline const char *kv_status_standing_text(const struct kv_status *s,
						  const struct node_member *m)
{
	return s->node.founded ? config_standing_text(m->standing) : "founding";
}

/* Before founding no ids are known, not even this node's, so names are
 * compared. */
static inline bool kv_status_is_self(const struct kv_status *s,
				     const struct node_member *m)
{
	return s->node.founded ? m->id == s->node.raft.self
			       : strcmp(m->name, s->name) == 0;
}

static inline bool kv_status_is_leader(const struct kv_status *s,
				       const struct node_member *m)
{
	return m->id != 0 && m->id == s->node.raft.leader;
}

/* Return the age of a time in the status, such as node.led or m->heard.
 * UINT64_MAX: the time is 0, which means never. */
static inline uint64_t kv_status_ms_since(const struct kv_status *s,
					  uint64_t time_ms)
{
	if (time_ms == 0) {
		return UINT64_MAX;
	}
	return time_ms < s->taken_ms ? s->taken_ms - time_ms : 0;
}

#endif
