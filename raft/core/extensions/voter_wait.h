/* SPDX-License-Identifier: Apache-2.0 */
/* voter_wait.h - what a node may do while it cannot trust its own disk.
 *
 * A node is in doubt if its disk had not been in use for five minutes at its start
 * (raft_boot.old), if the disk is a copy (raft_boot.is_copy), or if the node has learned
 * that it has gone back in time (acked_index.h, AI3).
 * It may have forgotten entries and votes, and the only member that knows of them may start
 * late, for example after a power cut. So in the first minute after its start, such a node
 * waits for the other voters. Each peer that connects sends a greeting, which names its term
 * and the end of its log. The node has then met that peer.
 *
 *   VW1  A waiting node neither votes nor stands until it has met all voters, not even in a
 *        leadership transfer. After that, it votes only for a log that reaches all of
 *        theirs, and stands only with such a log.
 *   VW2  A node in doubt neither votes nor stands in the highest term that a greeting has
 *        named, or in an earlier one. It follows no leader of an earlier term either, and
 *        goes to that term instead. This rule outlasts the wait.
 *   VW3  The learner rule. A waiting node follows a leader but counts for no majority, like a
 *        member that is no voter. It acknowledges only committed entries, confirms no read
 *        round and takes no offer. Such a reply does not count for check-quorum either. The
 *        node counts again when it knows the leader's voters and has met them all. It knows
 *        them if it has the leader's committed log, or the configuration that the leader's
 *        greeting has named.
 *   VW4  The wait ends when the node counts again and has saved a log that reaches those of
 *        all voters, or when it is elected. Except for a copy, it ends after VOTER_WAIT_MS
 *        in any case, because voters may never come back.
 *   VW5  A greeting also names the sender's open offer: the highest one that it has made as
 *        a leader and does not know to be committed. After a normal restart, a node votes
 *        only for logs that reach it. That lasts for VOTER_WAIT_OFFER_MS, or until the node
 *        follows a leader and has that entry.
 *   VW6  The wait of a copy has no time limit. An old disk is usually innocent, as after a
 *        power cut, but somebody has made the copy, and can be asked. If the user confirms
 *        that it was only moved, the wait ends.
 *   VW7  A copy has not met all voters, for VW1, while one of them has named a later
 *        configuration with other voters. A voter that has joined since the copy was made
 *        may be the only one with a write. A leader tells the copy who the voters are.
 *   VW8  A copy has met a voter only when that voter has recorded that the copy succeeds its
 *        original. A node that hears of a successor of its own disk becomes a copy: it steps
 *        down, and its wait begins again. The driver keeps these records.
 *
 * Why VW2. A candidate that got a vote in some term has that term or a later one on its
 * disk, and names it when it connects. So a node that has met all voters knows of each term
 * in which it may have voted or led.
 *
 * Why VW3. A vote also promises to help no leader of an earlier term. Suppose that A leads,
 * B votes for C, and B is restored from an image. A may still be in office, because it was
 * paused or cut off. With B's answers it would commit entries and confirm reads, although C
 * leads. No timer can rule that out, but C's greeting does. C may have joined after the
 * image was made, so B first needs the configuration of A's log. Until then B tells A only
 * what A knows to be committed anyway. If A cannot do without B, it must step down, so that
 * its clients get an error and do not wait for a leader that cannot serve them.
 *
 * Why VW5. A node may have committed an entry early (early_commit.c), and its acknowledgment
 * may be lost. No acked index covers that entry. To record each offer as acknowledged would
 * blame nodes that have lost nothing, and could cost them their vote for good. So VW5 sets
 * the same condition for a limited time. The node that names the offer has saved the entry,
 * and can be elected.
 *
 * A node that was the only voter when its image was made knows of no member to wait for. If
 * members have joined since, they try to connect to it. So the node stands only after
 * VOTER_WAIT_LONE_MS, and the first greeting tells it that it has gone back.
 *
 * A node under repair (repair.c) lacks entries too, but has kept its term and its vote.
 * Unless its disk is also old, VW3 does not apply to it, and it waits only as long as VW5.
 *
 * These cases are not covered, the first two only for a disk that is not known to be a copy:
 *   - The node has forgotten a vote, and no member that knows of its term connects within
 *     VOTER_WAIT_MS. It may then vote again in that term, or help a replaced leader.
 *   - Only voters that have joined since the image know of a loss, and a candidate asks
 *     before they connect. The node does not know that it should wait for them.
 *   - The forgotten vote went to a voter that a replaced leader was just removing, and that
 *     leader is still in office after the restore. Its last configuration lacks that voter.
 *   - The disk has gone back by so little that the driver does not notice. Until the node
 *     learns that its log does not reach its own acked index, it votes and answers leaders
 *     as after any restart. So it does if the machine starts with the time of its image.
 *   - The driver finds no date on the disk and cannot give it one: the image is of release
 *     0.1.0, or it predates the first leader and the disk is full.
 *   - The acknowledgment of an early commit was lost, and the node has not got the entry
 *     again when VW5 ends. If the leader has restarted too, it names no open offer, and
 *     only VW1 protects the entry. */
#ifndef RAFT_CORE_EXTENSIONS_VOTER_WAIT_H
#define RAFT_CORE_EXTENSIONS_VOTER_WAIT_H

#include "raft/core/raft.h"

enum {
	VOTER_WAIT_MS = 60000, /* a VPN may come up long after its machine */
	VOTER_WAIT_OFFER_MS = 10000,
	/* Members try to connect every 4 s or more often, even if the machine was down. */
	VOTER_WAIT_LONE_MS = 4000,
};

struct voter_wait {
	raft_ms since;	  /* the start of this node, or of the wait of VW8 */
	bool is_over;	  /* it has ended before its time (VW4) */
	bool is_disk_old; /* at the start (raft_boot.old) */
	bool is_copy;	  /* at the start (raft_boot.is_copy), or by VW8 */
	/* A loss was known during the wait. To get the entries again does not end the doubt,
	 * because votes may have been lost with them. */
	bool has_gone_back;
	raft_term term; /* the highest of the terms in greetings */
};

/* What one member has said in its last greeting. */
struct voter_wait_peer {
	bool is_met; /* it has connected since this node started */
	struct raft_pos end;
	struct raft_pos open_offer;
	raft_index members_index;
	uint64_t voters_digest;
};

void voter_wait_init(struct raft *r, const struct raft_boot *boot);
void voter_wait_on_greeting(struct raft *r, const struct raft_event *ev);
/* What this node knows of its own acked index may have changed. */
void voter_wait_on_acked_index(struct raft *r);
/* The loss that this node knew of belongs to another history (acked_index_void()). */
void voter_wait_on_void_loss(struct raft *r);
/* This node has accepted its leader's append m, or has won an election (VW4). */
void voter_wait_on_append(struct raft *r, const struct raft_msg *m);
void voter_wait_on_elected(struct raft *r);
void voter_wait_on_move_confirmed(struct raft *r);

/* The highest term in which this node may have forgotten a promise (VW2). 0: none. */
raft_term voter_wait_forgotten_term(const struct raft *r);
/* Does this node still wait to meet a voter (VW1)? */
bool voter_wait_misses_voter(const struct raft *r);
/* Does a log that ends at pos reach what the voters have named (VW1, VW5)? */
bool voter_wait_accepts_log(const struct raft *r, struct raft_pos pos);
bool voter_wait_may_stand(const struct raft *r);
/* Must this node answer the leader's append m as a learner (VW3)? */
bool voter_wait_is_learner(const struct raft *r, const struct raft_msg *m);

/* When VW1 or VW5 runs out. RAFT_NEVER: neither applies now. */
raft_ms voter_wait_deadline(const struct raft *r);
/* Does the full wait keep this voter from standing? Users are told of that. */
bool voter_wait_awaits_voters(const struct raft *r);
/* Is this a copy whose wait is not over (VW6)? */
bool voter_wait_is_copy(const struct raft *r);
/* May the driver record that the disk is in use, so that it is not old at the next start? */
bool voter_wait_is_disk_current(const struct raft *r);

#endif
