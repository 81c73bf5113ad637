/* SPDX-License-Identifier: Apache-2.0 */
/* repair.c - a member that has lost entries which it had acknowledged
 * (tests/PITFALLS.md, 45). This file decides when a repair ends. That one begins is
 * decided by raft/node/datadir/damage.h for a damaged log, kv/state/damaged_state.h
 * for a damaged state, and kv/verify/verdict.h for a state that differs.
 *
 * The driver has found the log or the state damaged and starts the node with
 * empty ones. The term and the vote are as they were. The node is now under
 * repair: until it has again everything that may have been committed with its
 * help, it grants no (pre-)vote, not even in a leadership transfer, and does
 * not stand for election. It follows the leader, and what it acknowledges from
 * now on counts.
 *
 *   follower                              leader
 *   APPEND_REPLY {repair: number} ------> resets match to 0; its last entry
 *                                         becomes the target
 *   votes again once its log is <-------- APPEND {repair: number, target}
 *   durable up to the target
 *
 * Why reaching the target is enough. The node has never voted or acknowledged
 * anything in a term above the one that it kept. So the leader that it follows
 * has that term or a later one. That leader's log has everything that was
 * committed in earlier terms (Raft paper, section 5.4), because all votes for
 * the leader were given before the loss or by other nodes. It also has
 * everything that this node acknowledged to this leader before the loss. So all
 * of that is at or below the leader's last entry at any time after the loss.
 *
 * The node also waits until its log agrees with this leader's up to the target.
 * Safety does not depend on that. Its log began empty, so it is a prefix of the
 * log of some leader that it has followed since. By the argument above, each of
 * them has those committed entries, and at the same indexes.
 *
 * The number ensures that the leader sets the target after the loss, because
 * the node has another number at each start. The leader also resets match then,
 * so that the lost entries no longer count and are sent again. A reply from
 * before the loss may still arrive later and raise match. But it acknowledges
 * only entries at or below the target, so nothing is committed that the target
 * does not cover. */
#include "raft/core/raft_internal.h"

bool repair_is_on(const struct raft *r)
{
	return r->repair.number != 0;
}

void repair_on_append(struct raft *r, const struct raft_msg *m, raft_index held)
{
	if (!repair_is_on(r) || m->repair != r->repair.number) {
		return;
	}
	r->repair.target = m->repair_target;
	if (held < m->repair_target || r->saves.index < m->repair_target) {
		return;
	}
	r->repair.number = 0;
	r->repair.target = 0;
	election_delay(r);
}

void repair_heard(struct raft *r, struct raft_progress *p, uint64_t repair)
{
	if (p->repair.number == repair) {
		return;
	}
	p->repair.number = repair;
	p->repair.target = 0;
	if (repair != 0) {
		p->repair.target = runs_last(&r->runs);
		progress_lost(p, p->repair.target);
	}
}
