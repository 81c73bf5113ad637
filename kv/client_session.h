/* SPDX-License-Identifier: Apache-2.0 */
/* client_session.h - this node's own session: when it is opened, renewed and
 * given up (Raft thesis, section 6.3).
 *
 * A node without a usable session proposes to open one. Each answer to a
 * keep-alive renews the session. Without such answers the node gives it up
 * before the leader can end it (leader_tasks.h), and wants a new one.
 *
 * A node that lags learns the id of its new session late. Until then it sends keep-alives with
 * the id 0. They keep the leader from ending that session, and confirm progress (progress.h).
 *
 * The id of the session is in struct proposals. kv/apply/session.h says what
 * the state remembers of it. All functions are called with the lock held. */
#ifndef KV_CLIENT_SESSION_H
#define KV_CLIENT_SESSION_H

#include <pthread.h>

#include "kv/apply/record.h"
#include "raft/log/entry.h"

struct kv;
struct proposal_list;

/* All fields are (lock). */
struct client_session {
	uint64_t first_opening; /* of this process; it is random */
	uint64_t opening; /* number of the opening that is wanted or in use */
	bool is_open_offered; /* the node has taken the entry for that opening */
	uint64_t open_offered_ms;
	uint64_t
		awaited_ms; /* since when an opening is on its way; 0: none is */
	/* When the last answered keep-alive was sent. The session's timeout
	 * counts from there. */
	uint64_t renewed_ms;
	uint64_t alive_ms;    /* when the last keep-alive was sent */
	bool is_alive_urgent; /* the next one has news for the leader */
	/* The leader's session timeout, if it differs and that was logged; else
	 * 0. */
	uint32_t odd_timeout_ms;
	/* The previous daemon's calls of kv_ref() are not repeated yet. */
	bool is_resuming;
	uint64_t continued; /* the session of the previous daemon, or 0 */
	uint64_t
		opened_index; /* known to be committed at kv_open(); constant */
	size_t void_count;    /* void proposals in flight (session_resume.h) */
	bool has_unsettled;   /* one of them got no result in time */
	/* Signaled when the session ends or a void proposal is answered. */
	pthread_cond_t ended;
};

/* Should an entry that opens a session be handed over now? */
bool client_session_wants_open(const struct kv *kv, uint64_t now);
/* Return that entry, with one reference for the caller. */
struct entry *client_session_take_open(struct kv *kv, uint64_t now);
/* Does the opening take so long that keep-alives must be sent without a session? */
bool client_session_is_late(const struct kv *kv, uint64_t now);
/* A session was opened. If it is the one that this node wants, use it. */
void client_session_on_opened(struct kv *kv, uint64_t session,
			      const struct session_owner *owner,
			      struct proposal_list *answers);
/* The session in use has ended. */
void client_session_on_ended(struct kv *kv);
/* An opening was refused, because the state has a session of a later start of
 * its node. That happens if the disk was restored from an image and the wall
 * clock has gone back. If this node wanted the opening, it counts its starts on
 * from later_boot. */
void client_session_on_outdated(struct kv *kv,
				const struct session_owner *owner,
				uint64_t later_boot);

/* Let the session's timeout count from renewed_ms. */
void client_session_renew(struct kv *kv, uint64_t renewed_ms);
/* Was the session renewed so recently that no leader can have ended it? */
bool client_session_is_renewed(const struct kv *kv, uint64_t now);
/* Stop using the session in use. The next opening ends it. */
void client_session_give_up(struct kv *kv);
/* If no leader with a quorum has answered for too long, stop using the session,
 * because the leader may end it. Return whether that happened. */
bool client_session_tick(struct kv *kv, uint64_t now, bool leads_quorum);

#endif
