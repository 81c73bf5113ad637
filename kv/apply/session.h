/* SPDX-License-Identifier: Apache-2.0 */
/* session.h - exactly once: what the state remembers of each session.
 *
 * A session belongs to one run of one node. Its id is the index of the entry
 * that opened it. The state keeps the results of the operations applied in it,
 * from the lowest number for which the node still waits (Raft thesis, section
 * 6.3).
 *
 *   SE1  An operation (session, number) changes the state at most once, however
 *        often its entry is in the log. A number below low is ignored, and one
 *        with a stored result is answered with that.
 *   SE2  A session that has ended never comes back, because its id is never
 *        used again. An operation whose session has ended has had no effect and
 *        never will.
 *   SE3  A node has at most one session: the one it opened last.
 *   SE4  From KV_LEVEL_KEPT_SESSIONS on, a session that ends is kept: it is not
 *        live, but its low and its results stay as they were. So its node can
 *        still tell which of its operations were applied.
 *   SE5  An opening that makes a session forgets the kept sessions of its node's
 *        earlier openings: those below keeps_from, or all if that is 0. It spares
 *        a session that a copy of itself has made, because a node that lags may
 *        still use that. It also forgets the kept sessions of any node that ended
 *        more than LIMIT_KEPT_SESSION_MS before, by the cluster clock.
 *
 * All functions work within a batch and do the same on every replica. */
#ifndef KV_APPLY_SESSION_H
#define KV_APPLY_SESSION_H

#include "kv/apply/command.h"
#include "kv/apply/machine.h"
#include "kv/apply/record.h"

enum session_verdict {
	SESSION_NEW,	 /* apply it, then session_store() */
	SESSION_SETTLED, /* it was applied before: result is the answer */
	SESSION_OLD,	 /* the node no longer waits for it: ignore it */
	SESSION_ENDED,	 /* the session does not exist: change nothing */
};

/* Look up an operation and remove the results below its low. result is replaced
 * if the verdict is SESSION_SETTLED. STATUS_CORRUPT, STATUS_IO: the store
 * failed. */
[[nodiscard]] int session_check(struct kv_batch *b, const struct kv_command *c,
				enum session_verdict *verdict,
				struct buffer *result);
void session_store(struct kv_batch *b, const struct kv_command *c,
		   struct bytes result);

/* What session_open() or session_end() did, in this order. */
struct session_change {
	uint64_t ended; /* the session that ended; 0: none */
	/* The session that is open now; 0: the command was an old copy. */
	uint64_t opened;
	/* If the node already has a newer session: the number of the start that
	 * opened it. Otherwise 0. */
	uint64_t outdated_by;
};

/* Open session at->index for owner and end the one that owner had. A copy of the
 * command that opened the live session changes nothing, but names that session
 * in `opened`. A copy of an older one is ignored. */
[[nodiscard]] int session_open(struct kv_batch *b, const struct kv_at *at,
			       const struct session_owner *owner,
			       struct session_change *change);
/* End at->session. */
[[nodiscard]] int session_end(struct kv_batch *b, const struct kv_at *at,
			      struct session_change *change);
/* Remove the kept sessions that an opening at now_ns forgets (SE5), and append
 * their ids to `ids`, little-endian. */
[[nodiscard]] int session_forget(struct kv_batch *b,
				 const struct kv_command *opening,
				 uint64_t now_ns, struct buffer *ids);

#endif
