/* SPDX-License-Identifier: Apache-2.0 */
/* propose.h - this node's proposals, from kv_propose() to their answer.
 *
 *            +---------+  take   +-------------+  applied
 *   add ---> | waiting | ------> | handed over | ---------> answered: result
 *            +---------+         +-------------+
 *              |    ^    session ended |   |
 *              |    +------------------+   +--> answered: UNKNOWN, INTERRUPTED
 *              +--> answered: TIMED_OUT, INTERRUPTED, ENDED, SESSION_ENDED,
 *                             NO_SPACE
 *
 *   P1  A proposal is answered exactly once, and is removed from here then.
 *   P2  A proposal that was handed over has its own number in the session. It
 *       is offered again only under that number, after the route to the leader
 *       has changed. One without a deadline is also offered again if it stays
 *       the oldest for long although no entry is on its way. The leader then lacks
 *       it, and nothing else would end its wait.
 *   P3  Suppose that this node applies the end of its session, and some
 *       proposals that were handed over are not applied yet. These have had no
 *       effect and never will. Earlier copies would have been seen, and later
 *       ones find the session ended (session.h, SE2). So these proposals may
 *       get new numbers in a new session.
 *   P3a If the node learns of that end from a snapshot, it has not seen the
 *       entries before it. If the snapshot keeps the session (SE4), it has the
 *       results of all that were applied, and P3 holds for the others. If not,
 *       the outcome of all proposals handed over is unknown.
 *   P4  The numbers handed over lie in [low, low + LIMIT_WINDOW_PROPOSALS).
 *   P5  A proposal that is bound to a session is handed over in no other. It is
 *       answered when the node learns of the end of that session.
 *   P6  A paced proposal is handed over only while there is credit, and uses some
 *       up. Those behind it wait too, so the order stays.
 *   P7  If a void proposal ends without a result, a session that will be kept is
 *       suspended first. Any further proposal in it, even by the next daemon, would
 *       make the state forget that result (session_resume.h, SU2).
 *   P8  The deadline of a proposal that has lost several routes is no longer postponed. It
 *       may be what breaks them, while the entries of others make progress.
 *
 * `low` is the lowest number that is not answered yet. If a copy of an answered
 * proposal comes after an entry with a higher low, every replica ignores it. So
 * a proposal that was given up takes effect at most once.
 *
 * These functions take no lock and read no clock, except to measure. The
 * owner's lock is held around every call. Answers are collected in a list,
 * which proposals_tell() delivers without the lock. */
#ifndef KV_PROPOSE_H
#define KV_PROPOSE_H

#include <sys/queue.h>
#include <uthash.h>

#include "kv/kv.h"
#include "raft/log/entry.h"

struct proposal {
	uint64_t id;	      /* for kv_interrupt() */
	uint64_t number;      /* in the session; 0: not handed over */
	bool offer;	      /* it was handed over and must be offered again */
	bool is_hurried;      /* by proposals_interrupt() */
	bool interrupted;     /* that has set the deadline */
	uint64_t session;     /* to which it is bound; 0: none */
	uint64_t paced_bytes; /* the credit that it needs (P6); 0: not paced */
	unsigned lost_routes; /* up to LOST_ROUTES_MAX (P8) */
	uint64_t due_ms;
	uint64_t began_ns;   /* for the metrics */
	struct entry *entry; /* as first handed over, or not stamped yet */
	kv_done done;
	void *context;
	struct kv_saved_result *saved_result; /* or nullptr */
	bool is_void;	     /* it replaces a previous daemon's proposal */
	int status;	     /* the answer */
	struct bytes result; /* borrowed, see proposals_applied() */
	TAILQ_ENTRY(proposal) link; /* in `waiting` or in a list of answers */
	UT_hash_handle by_id;
};

TAILQ_HEAD(proposal_list, proposal);

struct proposals {
	uint64_t last_id;
	uint64_t
		applied_id; /* of the last one that was applied as the oldest */
	struct proposal *by_id; /* all */
	size_t count;
	struct proposal_list waiting; /* in the order of arrival */
	uint64_t waiting_bytes;
	int64_t credit_bytes; /* P6; the owner adds to it */
	uint64_t due_ms;      /* no proposal has an earlier deadline */

	uint64_t keeps_from; /* for the next opening (session.h, SE5), and P7 */
	bool has_gone_back; /* so that opening keeps nothing (rollback.h, RB4) */

	uint64_t session; /* 0: none. The numbers below belong to it. */
	bool usable;	  /* proposals may be handed over in it */
	uint64_t low;
	uint64_t next;
	struct proposal *window[LIMIT_WINDOW_PROPOSALS]; /* number % size */
	struct kv_resume_point
		*resume_point; /* a copy of the above, or nullptr */
	uint64_t handed_bytes;
	size_t offer_count;  /* proposals with `offer` set */
	uint64_t offer_from; /* none of these has a lower number */
	uint64_t oldest_id;  /* see proposals_repeat_oldest() */
	uint64_t oldest_since_ms;
};

void proposals_init(struct proposals *p);

/* Add a proposal and return its id. If it is refused, return 0 and set *status
 * to STATUS_FULL or STATUS_TOO_BIG; `done` is not called then. */
uint64_t proposals_add(struct proposals *p, struct bytes operation,
		       uint64_t due_ms, kv_done done, void *context,
		       int *status);

/* Bind the proposal that was just added to the session in use (P5). */
void proposals_bind(struct proposals *p);
/* Pace the proposal that was just added (P6). */
void proposals_pace(struct proposals *p, uint64_t bytes);
/* Answer the paced proposals that are not handed over with STATUS_NO_SPACE. */
void proposals_refuse_paced(struct proposals *p, struct proposal_list *answers);
/* Store a result, and then say that it is valid. */
void proposals_save_result(struct kv_saved_result *saved_result,
			   struct bytes result);
/* Say that the outcome is unknown, and that no session can tell it. */
void proposals_save_unknown(struct kv_saved_result *saved_result);
/* Save the result of the proposal that was just added (session_resume.h). */
void proposals_want_saved_result(struct proposals *p,
				 struct kv_saved_result *saved_result);
/* Continue the session of p->resume_point. Each of its unanswered numbers
 * becomes a void proposal that is answered through `done`. p must be empty. */
void proposals_inherit(struct proposals *p, const struct kv_session_resume *s,
		       kv_done done, void *context);
/* Keep the resume point in this memory from now on. */
void proposals_move_resume_point(struct proposals *p,
				 struct kv_resume_point *resume_point);

/* Return the next entry to hand over, with one reference for the caller. nullptr:
 * there is none, or it is larger than bytes_max. */
struct entry *proposals_take(struct proposals *p, size_t bytes_max);
bool proposals_wanted(const struct proposals *p); /* would take() return one? */

/* A session of this node was opened. Numbers begin at 1 again. */
void proposals_open(struct proposals *p, uint64_t session);
/* Hand over nothing more in this session. Proposals handed over keep
 * waiting. */
void proposals_suspend(struct proposals *p);
/* The end of a session was applied (P3). */
void proposals_ended(struct proposals *p, uint64_t session,
		     struct proposal_list *answers);
/* The session has ended within a snapshot that does not keep it (P3a), or the state
 * has lost it. */
void proposals_lost(struct proposals *p, struct proposal_list *answers);
/* Leave the session, and answer all proposals with STATUS_UNKNOWN (rollback.h, RB3). */
void proposals_went_back(struct proposals *p, struct proposal_list *answers);
/* Offer everything again that was handed over, because it may be lost. */
void proposals_offer_again(struct proposals *p);
/* Call this at each tick. It offers the oldest proposal again after each
 * interval_ms, if that has no deadline (P2). behind_ms: when entries were last on their way. */
void proposals_repeat_oldest(struct proposals *p, uint64_t now_ms,
			     uint64_t behind_ms, uint64_t interval_ms);

/* The session has a result for this entry. Is that the result of an operation that this
 * process has not proposed? is_copy: the result stems from an earlier entry. */
bool proposals_is_foreign(struct proposals *p, uint64_t number,
			  struct bytes operation, bool is_copy);
/* The proposal with this number was applied. result is borrowed until
 * proposals_tell(). Return the proposal, or nullptr if none waited here. */
struct proposal *proposals_applied(struct proposals *p, uint64_t session,
				   uint64_t number, struct bytes result,
				   struct proposal_list *answers);
/* No present proposal waits longer than until due_ms, unless it is bound and has
 * KV_NO_DEADLINE. */
void proposals_shorten(struct proposals *p, uint64_t due_ms);
/* Each present proposal waits at least until due_ms, unless it is interrupted, or P8 applies.
 * Those of proposals_inherit() keep their deadline too, because the whole mount waits for them. */
void proposals_postpone(struct proposals *p, uint64_t due_ms);
/* Answer the proposals whose deadline has passed. p->due_ms is the next
 * deadline. */
void proposals_expire(struct proposals *p, uint64_t now_ms,
		      struct proposal_list *answers);
/* Answer one proposal as if its deadline had passed. */
void proposals_expire_one(struct proposals *p, uint64_t id,
			  struct proposal_list *answers);
void proposals_interrupt(struct proposals *p, uint64_t id, uint64_t now_ms,
			 struct proposal_list *answers);
/* Answer all proposals with ENDED or UNKNOWN, because kv is closing. */
void proposals_end(struct proposals *p, struct proposal_list *answers);

/* Call back and free, in order. The owner's lock must not be held. */
void proposals_tell(struct proposal_list *answers);

#endif
