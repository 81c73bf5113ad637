/* SPDX-License-Identifier: Apache-2.0 */
/* rollback.h - a running node that has gone back in time, such as a virtual machine
 * that was rolled back with its memory.
 *
 * Such a node has forgotten what it proposed after the image was taken, and uses the
 * same numbers again. The cluster would ignore the new proposals as copies (session.h,
 * SE1), and the node would answer them with the results of the forgotten ones.
 *
 *   RB1  The node drops its session as soon as it learns of the rollback. Normally the
 *        first greeting of a peer shows it (raft/core/extensions/acked_index.h), before any
 *        entry arrives.
 *   RB2  If no peer remembers an acknowledgment that the node has forgotten, the session
 *        itself shows the rollback: it has an operation that this process has not
 *        proposed. The result of that operation is given to nobody.
 *   RB3  All proposals end with STATUS_UNKNOWN, even those that were not handed over,
 *        because they may have been applied in the forgotten time.
 *   RB4  The next opening has a number that no forgotten one had, and keeps no earlier
 *        session (session.h, SE5). So no dormant lock comes back, and kv_settle() finds
 *        no forgotten result. A lock may have been freed in the forgotten time.
 *   RB5  Until that opening is applied, the resume point tells the next daemon of the
 *        rollback. A leader always needs this, because it exits (restored_machine.h, RS5).
 *
 * RB2 takes a forgotten operation for the present one of the same number if their bytes
 * are equal, or if a snapshot covers it and the session's low has not passed it. A
 * snapshot has only results, and may also hide that a later session has repeated a call. */
#ifndef KV_ROLLBACK_H
#define KV_ROLLBACK_H

#include "kv/apply/apply.h"
#include "kv/propose.h"

/* Both fields may be read without the lock. */
struct rollback {
	/* This process has had a session, or has taken over from another daemon.
	 * Otherwise a loss only means that it has started on an old disk. */
	atomic_bool has_past;
	atomic_uint_fast64_t count; /* kv_rollback_count() */
};

/* node_client.went_back (RB1); context is kv. */
void rollback_on_loss(void *context, raft_index lost);
/* Call these before a result is used: the first for an APPLY_DONE, the second for a
 * session in a snapshot (RB2). The lock is held. */
void rollback_check_result(struct kv *kv, const struct apply_event *e,
			   struct proposal_list *answers);
void rollback_check_session(struct kv *kv, const struct session *s,
			    struct proposal_list *answers);
/* Continue what the previous daemon has begun, if anything (RB5). No thread may run. */
void rollback_inherit(struct kv *kv, const struct kv_session_resume *s);

#endif
