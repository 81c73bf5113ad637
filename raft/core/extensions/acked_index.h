/* SPDX-License-Identifier: Apache-2.0 */
/* acked_index.h - protects the cluster from a voter whose disk has gone back in
 * time.
 *
 * Raft relies on voters that remember their promises. A machine that is
 * restored from an image has forgotten the newest ones, and its own files do
 * not show it. But the other members remember. Each member keeps an acked index
 * for every member: the furthest log position that this member is known to have
 * acknowledged, and the term in which it did so. Positions are compared as
 * elections compare logs, by term and then by index.
 *
 *   AI1  An acked index only rises. A leader records what members acknowledge
 *        to it. Its own acked index is what is committed and durable on its own
 *        disk. A follower that commits early records that for its leader, which
 *        may never learn of the commit (early_commit.c). An acked index that
 *        came from a diverged node is dropped.
 *   AI2  A leader sends one acked index with each heartbeat, going through the
 *        members in turn. A node that connects, asks for a (pre-)vote or
 *        answers such a request tells the receiver the receiver's acked index.
 *   AI3  A node has gone back if two things hold: it started with a term no
 *        higher than the one in which it gave that acknowledgment, and its log
 *        has not reached its acked index since. Until the log does, the node does not stand
 *        for election, and votes only for logs that reach the index.
 *   AI4  A leader forgets the match of a member that refuses what it had
 *        acknowledged (progress.h, PR2).
 *   AI5  While a node has a suspect (divergence.c), its elections disregard what
 *        only the suspect has named. A log must still reach the furthest acked
 *        index that another node has named, or that was saved before the start.
 *
 * AI3 never blames a node that has lost nothing. Entries and term are durable
 * before the node acknowledges them. Only the leader of a later term can cut
 * these entries, and the node saves that later term first.
 *
 * AI3 is enough. Let entry e be committed in term t with the help of voter V:
 * then V has acknowledged an entry c of term t, at e or after it (Raft paper,
 * section 5.4.2). If V's acked index reaches c, V votes only for logs that
 * reach c, which is the condition that its own log would have set. So the proof
 * of leader completeness (Raft paper, section 5.4.3) holds as if V had lost
 * nothing. It does not matter which leader recorded the acked index, or how
 * many leaders there were since. An acked index belongs to an incarnation, so
 * changes of members do not touch it, and the end of a snapshot is the end of a
 * log.
 *
 * The members that know of a loss may connect late, and votes have no acked
 * indexes. voter_wait.h has the rules for both.
 *
 * AI5 is for a node whose clone has acknowledged entries behind a partition.
 * Only the suspect has these entries, and it gets no vote (divergence.c, DV2),
 * so AI3 would allow no leader at all. There are two histories already, and one
 * must give way. The node still counts as having gone back, so it avoids the
 * terms in which its clone may have voted.
 *
 * These cases are not covered:
 *   - All members that know of an acknowledgment are gone for good, or have
 *     lost their newest acked indexes in a power cut.
 *   - The node saves a later term and restarts while it knows of no loss, because
 *     the members that know have not connected yet. It then cannot tell the loss
 *     from a truncation, and only the wait for all voters protects the entries.
 *
 * Acked indexes do not restrict a node that has lost nothing, so for such a
 * node they may be saved late or be lost. */
#ifndef RAFT_CORE_EXTENSIONS_ACKED_INDEX_H
#define RAFT_CORE_EXTENSIONS_ACKED_INDEX_H

#include "raft/core/raft.h"

struct acked_indexes {
	uint32_t count;
	struct raft_acked_index at[LIMIT_PEERS];
	raft_term booted;     /* the term in which this node started */
	struct raft_pos held; /* the furthest end of the log since the start */
	struct raft_pos open_offer; /* when this node last stepped down */
	/* Who first named this node's own acked index (0: its disk), and the
	 * furthest one from any other source. That is enough for AI5, because a
	 * node has only one suspect. */
	raft_id source;
	struct raft_pos of_others;
};

/* What the leader keeps for one member. */
struct acked_index_peer {
	uint32_t cursor; /* chooses whose acked index the member gets next */
};

void acked_index_init(struct raft *r, const struct raft_boot *boot);
/* Add an acked index to the message if its kind has one. */
void acked_index_attach(struct raft *r, struct raft_msg *m);
/* A message or a greeting has brought an acked index. */
void acked_index_hear(struct raft *r, raft_id from,
		      const struct raft_acked_index *acked);
/* A node that has diverged has this acked index for this node. */
void acked_index_void(struct raft *r, const struct raft_acked_index *acked);
/* Call it before a leader steps down or compacts its log. */
void acked_index_keep(struct raft *r);
void acked_index_on_early_commit(struct raft *r);
void acked_index_before_truncation(struct raft *r);

/* The position that this node had acknowledged and has lost. index 0: none. */
struct raft_pos acked_index_lost(const struct raft *r);
/* Does a log that ends at pos make up for that loss (AI3, AI5)? */
bool acked_index_accepts_log(const struct raft *r, struct raft_pos pos);
/* Do this node's elections disregard what that member has named (AI5)? */
bool acked_index_disregards(const struct raft *r, raft_id id);

#endif
