/* SPDX-License-Identifier: Apache-2.0 */
/* verdict.h - decides from the results of a round who is wrong, and who may be
 * repaired. Pure.
 *
 *   VD1  A state prevails if a majority of the voters has it. A member with
 *        another state is different. If states differ and none prevails, all
 *        are disputed, and nothing is repaired.
 *   VD2  A snapshot copies a fault, so its receiver is no independent witness
 *        until a round has found all voters equal. Against other voters, a
 *        state prevails only if its witnesses outnumber the voters of each
 *        other state. Copies count among those: they may be right. Otherwise a
 *        wrong leader and its fresh copy would replace the only right state of
 *        three. That case is left to the administrator.
 *   VD3  A different node is repaired only while every other voter answers, has
 *        a digest in the same round, and is not under repair.
 *   VD4  Of the different voters, only the one with the lowest id is repaired.
 *        Learners follow after them, in the same way.
 *   VD5  A round finds the rot of all members at the same moment. So damaged
 *        members stop serving in that order too, and under a sound leader. Like
 *        a node whose read finds damage, they then await their turn.
 *   VD6  A damaged voter gives up log and vote only under a sound leader, and if a
 *        majority of the voters stays. A voter stays if it has just answered, and
 *        either has caught up, or awaits its own turn with a higher id. An answer
 *        shows that the voter no longer counts on this node. So of several that
 *        go at once, the one with the highest id has counted none of the others.
 *
 * No two different voters lose their data at once, although each decides alone.
 * Say that A decides in the round r. It has B's result of r, so B has left all
 * earlier rounds. In r, B has the same digests as A, so VD4 stops it. In a
 * later round, B needs a digest of A. But A takes part in no further round
 * before it restarts, and then reports its repair until that is complete. */
#ifndef KV_VERIFY_VERDICT_H
#define KV_VERIFY_VERDICT_H

#include "kv/verify/round.h"

struct verdict {
	enum kv_verdict verdict;
	/* In the order of round.members. */
	enum kv_replica replicas[LIMIT_PEERS + 1];
	/* This node's state prevails, and would whatever the voters without a
	 * digest have. Those under repair do not count. */
	bool prevails;
	bool are_voters_equal; /* all of them have this node's state */
};

/* Judge a round that has ended. */
void verdict_judge(const struct round *r, struct verdict *v);

/* Return what keeps the next different member from being repaired, as a phrase
 * that follows "waits until". nullptr: nothing does, or none is different. */
const char *verdict_obstacle(const struct round *r, const struct verdict *v);
/* May this node be repaired now? It also waits until the other voters have its
 * result, so that they can name what differs. */
bool verdict_allows_repair(const struct round *r, const struct verdict *v,
			   uint64_t now_ms);
/* VD5: is this node damaged, and may it stop serving now? */
bool verdict_allows_damage_repair(const struct round *r,
				  const struct verdict *v, raft_id leader);
/* VD6: return what this damaged node waits for, as verdict_obstacle() does. nullptr:
 * it is its turn. A voter has caught up if it has applied the index `commit`. */
const char *verdict_turn_obstacle(const struct round *r, raft_id leader,
				  raft_index commit, uint64_t now_ms);

#endif
