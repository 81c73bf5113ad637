/* SPDX-License-Identifier: Apache-2.0 */
/* round.h - collects the results of all members in one round. Pure.
 *
 * A node's round is the last one whose entry it has applied since it started.
 * It asks each member for its report until it has that member's result. Every
 * node does so itself, so a round outlives its leader.
 *
 * A round has ended on a node when no member is worth waiting for. A result
 * that arrives later still counts, until the next round begins. */
#ifndef KV_VERIFY_ROUND_H
#define KV_VERIFY_ROUND_H

#include "kv/verify/round_report.h"
#include "raft/node/node_status.h"

enum {
	ROUND_ASK_MS = 500,	  /* between two questions to a member */
	ROUND_ASK_LATE_MS = 2000, /* the same after the end of the round */
	/* A member is not waited for if it is not connected, does not answer,
	 * lacks the entry of the round, or makes no progress for so long. */
	ROUND_CONNECT_MS = 1000,
	ROUND_SILENT_MS = 5000,
	ROUND_BEHIND_MS = 15000,
	ROUND_STALLED_MS = 60000,
	ROUND_SUBJECTS_MAX = 16,
};

struct round_member {
	raft_id id;
	bool is_voter;
	bool avoids_leading;
	bool is_connected;
	/* As its link says. A node without a state sends no report. */
	bool is_repairing;
	struct round_report latest; /* of any round */
	uint64_t heard_ms;	    /* when that arrived; 0: never */
	uint64_t progress_ms;	    /* when its work_done last changed */
	uint64_t asked_ms;
	uint64_t answered_ms; /* when it last answered a question; 0: never */
	bool must_be_told;    /* of this node's new result */
	struct scan_result result; /* in this round */
	/* Encoded. That of another member is kept only until it is compared. */
	struct buffer sketch;
};

/* It begins as all zeros. */
struct round {
	uint64_t index; /* of its entry; 0: there was none yet */
	uint64_t began_ms;
	uint64_t ended_ms; /* 0: not yet */
	bool is_joint;	   /* the voters are changing */
	bool is_member;	   /* this node is in the configuration */
	/* The first is this node. Its owner keeps `latest` current. */
	struct round_member *members;
	size_t count;
	size_t capacity;
	/* Subjects in which another member differs from this node. */
	uint64_t subjects[ROUND_SUBJECTS_MAX];
	size_t subject_count;
};

void round_init(struct round *r);
void round_deinit(struct round *r);
/* Take over the present members. Call it before any function below. */
void round_set_members(struct round *r, const struct node_status *status);
/* nullptr: there is no such member. */
struct round_member *round_find(const struct round *r, raft_id id);

/* Forget all results, and begin the round of this entry. */
void round_begin(struct round *r, uint64_t index, uint64_t now_ms);
/* Record this node's result. sketch is nullptr unless its outcome is SCAN_DONE. */
void round_set_own(struct round *r, const struct scan_result *result,
		   const struct sketch *sketch);
/* Record the report of another member. */
void round_hear(struct round *r, struct round_member *from,
		const struct round_report *report, struct bytes sketch,
		uint64_t now_ms);
/* End the round if no member is worth waiting for. */
void round_look(struct round *r, uint64_t now_ms);

/* Is the member's scan running and making progress, in whatever round? */
bool round_is_scanning(const struct round_member *m, uint64_t now_ms);
/* Has the member answered within the last few questions? */
bool round_hears(const struct round_member *m, uint64_t now_ms);
/* Return how far the slowest member is that is waited for, below 1000. */
unsigned round_permille(const struct round *r, uint64_t now_ms);

/* Does this node lack a result that the member may still send? */
bool round_lacks(const struct round *r, const struct round_member *m);
/* Append this node's report to the member. */
void round_tell(const struct round *r, const struct round_member *to,
		bool wants_answer, struct buffer *out);

#endif
