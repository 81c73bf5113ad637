/* SPDX-License-Identifier: Apache-2.0 */
/* verifier.h - this node's part in the rounds of verification (verify.h).
 *
 * The applier begins a round. The event loop exchanges the reports and draws
 * the verdict (verifier.c). A thread does whatever blocks: it scans the view,
 * names what differs, saves the marks and requests the repair
 * (verifier_thread.c).
 *
 * Fields are (lock) unless they are marked. */
#ifndef KV_VERIFY_VERIFIER_H
#define KV_VERIFY_VERIFIER_H

#include <pthread.h>

#include "kv/store/store.h"
#include "kv/verify/round_schedule.h"
#include "kv/verify/state_marks.h"
#include "kv/verify/verdict.h"

/* The result of a round, as the status shows it. */
struct round_result {
	enum kv_verdict verdict;
	uint64_t index;
	uint64_t began_ms;
	size_t count;
	raft_id ids[LIMIT_PEERS + 1];
	struct kv_replica_status replicas[LIMIT_PEERS + 1];
	char inconsistency[KV_VERIFY_TEXT_BYTES];
	const char *obstacle;
	/* What differs, in rising order. */
	struct buffer names[ROUND_SUBJECTS_MAX];
	size_t name_count;
};

struct verifier {
	pthread_t thread;    /* never changes */
	pthread_cond_t wake; /* of that */

	struct round round;
	struct round_schedule schedule;
	enum round_wish wish;
	uint64_t wish_ms; /* an automatic wish is told from then on */
	struct state_marks marks;

	/* Work for the thread. */
	struct kv_view *view; /* of the round, until the thread takes it */
	uint64_t cancels;     /* each ends the work that was in progress */
	size_t named_count;   /* of round.subjects */
	bool must_save_marks;
	/* The repair is decided. This node takes part in no further round. */
	bool is_leaving;
	uint64_t leave_ms;   /* no hand-over and no repair before this time */
	unsigned hand_overs; /* attempts since this leader became wrong */
	uint64_t work_last;  /* of the last complete scan */

	/* The names of the round's subjects, until `result` takes them. */
	struct buffer names[ROUND_SUBJECTS_MAX];
	size_t name_count;
	struct round_result result;
	uint64_t verdict_ms; /* when its verdict last changed */
	uint64_t equal_ms;
	uint64_t rounds;
	uint64_t alarms;
	struct kv_verify_waiter *waiters;
};

/* --- verifier.c ----------------------------------------------------------- */

void verifier_init(struct verifier *v);
void verifier_deinit(struct kv *kv); /* while the store is open */
/* The state was opened. No thread may run. */
void verifier_on_opened(struct kv *kv);
/* For the applier, before it publishes the new index. No lock may be held. */
void verifier_on_applied(struct kv *kv);
void verifier_on_installed(struct kv *kv);

/* On the event loop, without the lock. */
void verifier_tick(struct kv *kv, const struct node_status *status,
		   uint64_t now_ms);
/* Return false if the message is of another kind. */
bool verifier_receive(struct kv *kv, raft_id from, struct bytes message);

/* node_client.is_suspect; context is kv. */
bool verifier_is_suspect(void *context);
/* Is this node's state suspect without being one side of a dispute? */
bool verifier_is_outvoted(struct kv *kv);
/* Is this node's state suspect or found wrong? Lock held. */
bool verifier_doubts_own_state(const struct kv *kv);

/* --- verifier_result.c; lock held ----------------------------------------- */

/* Make the verdict of the present round the result. Return whether that has
 * changed, so that verifier_log() is due. */
bool verifier_publish(struct verifier *v, const struct verdict *verdict,
		      uint64_t now_ms);
/* Note the members that have got another state since the result. */
void verifier_see_replaced(struct verifier *v);
void verifier_status(const struct verifier *v, const struct node_status *node,
		     uint64_t now_ms, struct kv_verification *status);
void verifier_log(struct kv *kv); /* no lock may be held */

/* --- verifier_thread.c ---------------------------------------------------- */

void *verifier_main(void *kv);

#endif
