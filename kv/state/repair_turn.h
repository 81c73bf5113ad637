/* SPDX-License-Identifier: Apache-2.0 */
/* repair_turn.h - a node with a damaged state keeps its log and its vote until
 * the other voters can do without it (tests/PITFALLS.md, 151).
 *
 *           mark, restart           its turn, restart
 *   (whole) -------------> waiting -------------------> under repair
 *      ^                      |     (verdict.h, VD6)    (damage.h)
 *      '--- gets a snapshot --'
 *
 *   RT1  The process that has met the damage ends before the read returns. It
 *        leaves the file `state-damaged`, which describes the damage.
 *   RT2  A node that starts with this file gets an empty state, and neither
 *        applies nor proposes anything. So it has no session, and to its callers
 *        it is a node whose repair has just begun. The damaged database stays
 *        where it is, closed.
 *   RT3  To Raft it is a normal member that lags in applying. It may have the only
 *        complete log, so it also stands for election, and then hands over.
 *   RT4  A node is repaired at once if it cannot vote anyway: its log does not fit
 *        its state, or neither of them tells who the members are. */
#ifndef KV_STATE_REPAIR_TURN_H
#define KV_STATE_REPAIR_TURN_H

#include <stdatomic.h>

#include "raft/node/node.h"

/* The directory of the empty state. Each start removes it as a stray. */
#define REPAIR_TURN_EMPTY "state-0"

struct kv;

struct repair_turn {
	atomic_bool is_awaited;
	/* kv_open() has not returned, and begins the repair itself. */
	atomic_bool is_opening;
	const char *obstacle; /* (lock) see verdict_turn_obstacle() */

	/* The rest never changes after open. */
	char what[512];	   /* the damage; "": the state was not marked */
	raft_index commit; /* of the log, at open */
	/* What the node starts with, in place of the empty state's values. */
	raft_index applied, members_index;
	struct buffer members;
};

/* Mark the state as damaged, durably. False: the node cannot be repaired, or the
 * disk has failed. Any thread. */
[[nodiscard]] bool repair_turn_mark(struct kv *kv, const char *what);
bool repair_turn_is_marked(const struct kv *kv);
/* At open: read the mark into kv->repair_turn.what. */
void repair_turn_load(struct kv *kv);
/* A snapshot has durably replaced the damaged state, which kv->state_file still
 * names. state_file_lock held. */
void repair_turn_on_replaced(struct kv *kv);
/* node_client.lacks_state; context is kv. */
bool repair_turn_is_awaited_by(void *context, raft_id id);
/* At the end of kv_open(): wait some seconds for the turn, which spares the process
 * a restart. True: the repair is requested, and kv must be opened again. */
[[nodiscard]] bool repair_turn_await(struct kv *kv);

#endif
