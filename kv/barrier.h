/* SPDX-License-Identifier: Apache-2.0 */
/* barrier.h - read barriers: when may the applied state be read?
 *
 *            +--------+ ticket answered +----------+ applied
 *   add ---> | asking | --------------> | applying | -------> ready
 *            +--------+   with index    +----------+
 *                |                            |
 *                '------------.---------------'
 *                             | no leader: falls back, or STATUS_NO_QUORUM
 *                             | timeout: STATUS_NO_QUORUM or STATUS_NO_SPACE
 *                             v
 *                           ready
 *
 * A ticket is one request for a read index. It serves all barriers that were
 * added before it was issued.
 *
 *   B1  A barrier is served only by a ticket that was issued after the barrier
 *       was added. It never joins a request in flight (Raft thesis, section
 *       6.4).
 *   B2  A strict barrier is never served by a lease.
 *   B3  A barrier that falls back reads what this node has applied, which never
 *       goes back.
 *   B4  A node that was repaired, or that started without applying its whole
 *       log, may lack entries that it has already shown to its users. Until it
 *       has them again, no barrier falls back: it fails, as a strict one does.
 *       The same holds for a node that has never had the state, until it has
 *       applied the opening of its own session.
 *   B5  While the node hears a leader, no barrier falls back, however long the
 *       answer or the catching up takes. It fails after a timeout without progress,
 *       with STATUS_NO_SPACE if the state waits for free disk space.
 *
 * If a barrier has waited for barriers_leader_wait_ms() and no leader with a
 * quorum was heard in that time, the node counts as cut off. Fresh barriers
 * then fall back at once, and strict ones fail at once. This ends when a leader
 * is heard or a ticket is answered; a node that is cut off keeps asking for
 * one. If a link may be slow, the leader may be silent for a quarter of the timeout longer.
 *
 * An unanswered ticket may have been lost, so after a while another one is
 * issued beside it. Time in which the process did not run does not count as
 * waiting, because the node could not hear a leader then.
 *
 * These functions take no lock and read no clock: the caller holds the lock and
 * passes the time. */
#ifndef KV_BARRIER_H
#define KV_BARRIER_H

#include <stdatomic.h>
#include <sys/queue.h>

#include "kv/kv.h"

enum { READ_TICKETS = 16 }; /* unanswered at most */

struct barrier {
	uint64_t id;
	bool strict;
	bool falls_back_when_due; /* KV_READS_TRIED */
	bool may_end_early;	  /* kv_barrier_for_keys() */
	uint64_t first_ticket;	  /* that may serve it */
	uint64_t index;		  /* that must be applied; 0: not known yet */
	uint64_t since_ms;	  /* since when it has waited for a leader */
	uint64_t due_ms;	  /* it is answered by then at the latest */
	kv_ready ready;
	void *context;
	int status; /* the answer */
	bool fell_back;
	TAILQ_ENTRY(barrier) link;
};

TAILQ_HEAD(barrier_list, barrier);

struct barriers {
	uint32_t timeout_ms;
	uint64_t last_id;
	size_t count;
	struct barrier_list asking;   /* in the order of arrival */
	struct barrier_list applying; /* in no order */
	uint64_t issued;	      /* number of the last ticket */
	size_t in_flight;
	uint64_t asked_ms; /* when the last ticket was issued */
	bool refused;	   /* the last ticket was refused: pause briefly */
	bool cut_off;
	bool lacks_space;   /* this node's disk is nearly full */
	bool has_slow_link; /* raft/node/peers/slow_link.h */
	uint64_t heard_ms;  /* when a leader was last known to be heard */
	/* True while B4 applies, because a read of the applied state might show
	 * less than an earlier one. That lasts until a barrier is served with a
	 * read index or a lease, or until `shown_index` is applied. Any thread
	 * may read it. */
	atomic_bool may_go_back;
	uint64_t shown_index; /* see barriers_set_shown(); 0: none */
	/* If the node is cut off: when its unsuccessful wait for a leader
	 * began. */
	uint64_t cut_off_ms;
};

/* The timeout is raised to at least the time of two elections. Otherwise a
 * leader that is only late would be taken for lost. */
void barriers_init(struct barriers *b, uint32_t timeout_ms);
/* B4: report that this node has already shown the state up to `index`, and has
 * to apply it again. If B4 applies already for another reason, that reason
 * stays. */
void barriers_set_shown(struct barriers *b, uint64_t index);
/* An index for barriers_set_shown(): everything before this node's next
 * session. */
constexpr uint64_t BARRIERS_UNTIL_SESSION = UINT64_MAX;
void barriers_session_opened(struct barriers *b);

/* Add a barrier that has to wait. index is that of a valid lease, or 0 if a
 * read index must be asked for. Return nullptr if too many barriers wait
 * already. */
struct barrier *barriers_add(struct barriers *b, bool strict, uint64_t index,
			     uint64_t now_ms, kv_ready ready, void *context);
/* Let the barrier wait no longer than barriers_leader_wait_ms(), and then fall
 * back. */
void barriers_limit_wait(const struct barriers *b, struct barrier *barrier);

/* If a ticket should be issued now, return its number and set *lease to whether
 * a lease may answer it. Otherwise return 0. hurry skips the pause after a
 * refusal, because its cause may be gone. */
uint64_t barriers_ask(struct barriers *b, uint64_t now_ms, bool hurry,
		      bool *lease);
/* A ticket was answered: status 0 with a read index, or refused. */
void barriers_answered(struct barriers *b, uint64_t ticket, uint64_t index,
		       int status, uint64_t applied,
		       struct barrier_list *answers);
void barriers_applied(struct barriers *b, uint64_t applied,
		      struct barrier_list *answers);
/* Has a barrier that may end early its read index, and waited since then_ms or longer? */
bool barriers_await_keys(const struct barriers *b, uint64_t then_ms);
/* End those with a read index up to `through` (backlog_keys.h, BK2). */
void barriers_know_keys(struct barriers *b, uint64_t through,
			struct barrier_list *answers);
/* Return how long a barrier waits while no leader is heard. That is at most
 * half of the timeout, so that a node without a leader answers from its applied
 * state instead of failing. */
uint64_t barriers_leader_wait_ms(const struct barriers *b);
/* Report when this node last heard a leader with a quorum, or was one; 0:
 * never. For B5, call it before each barriers_expire(), and before `cut_off`
 * decides about a read. */
void barriers_heard(struct barriers *b, uint64_t heard_ms);
void barriers_expire(struct barriers *b, uint64_t now_ms,
		     struct barrier_list *answers);
/* Count the timeouts from the last progress (progress.h): that of barriers which ask for an
 * index, and that of those which have one. */
void barriers_postpone(struct barriers *b, uint64_t asking_ms,
		       uint64_t applying_ms);
/* Call this when the process did not run for a while. Each wait for a leader
 * starts again, and none ends before a leader had the time to be heard. */
void barriers_renew(struct barriers *b, uint64_t now_ms);
void barriers_interrupt(struct barriers *b, uint64_t id,
			struct barrier_list *answers);
/* Fail all barriers with this status. */
void barriers_end(struct barriers *b, int status, struct barrier_list *answers);

/* Call back and free, in order. The owner's lock must not be held. */
void barriers_tell(struct barrier_list *answers);

#endif
