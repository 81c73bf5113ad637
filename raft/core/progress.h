/* SPDX-License-Identifier: Apache-2.0 */
/* progress.h - what a leader knows of one member's log.
 *
 *      .-- reset --.         accepted
 *      v           |   .---------------------.
 *   PROBE ---------+---'                     v
 *      ^  ^  rejected, link lost, gap     REPLICATE
 *      |  '----------------------------------'
 *      '- installed --- SNAPSHOT <--- the entry before next is compacted
 *
 *   PROBE      The leader does not know up to where the logs agree. It sends
 *              one message at a time, and next only falls (progress_reject()).
 *   REPLICATE  The logs agree up to next - 1. Messages are pipelined within a
 *              window of messages and bytes (progress_sent()).
 *   SNAPSHOT   The member needs a snapshot. Only one is requested at a time
 *              (snapshot.c). Heartbeats go on, at the log's base.
 *
 *   PR1  match < next <= last + 1, for members other than the leader.
 *   PR2  Within a term match only rises, and only when the member accepts an
 *        append. There are two exceptions: the member reports that it has lost
 *        its log (progress_lost()), or it refuses the entry at match because
 *        its disk has gone back in time (acked_index.h).
 *   PR3  The window has the last indexes of messages in (match, next), in
 *        order, and the sum of their bytes. It is empty in the other states. */
#ifndef RAFT_CORE_PROGRESS_H
#define RAFT_CORE_PROGRESS_H

#include "raft/core/extensions/acked_index.h"
#include "raft/core/extensions/commit_notice.h"
#include "raft/core/extensions/divergence.h"
#include "raft/core/extensions/early_commit.h"
#include "raft/core/extensions/idle_learner.h"
#include "raft/core/extensions/pacing.h"
#include "raft/core/extensions/repair.h"
#include "raft/core/extensions/voter_wait.h"
#include "raft/core/raft.h"

enum progress_state { PROGRESS_PROBE, PROGRESS_REPLICATE, PROGRESS_SNAPSHOT };

/* A member's answer to this node's request for its (pre-)vote. Only the first
 * one counts. */
enum progress_answer { PROGRESS_SILENT, PROGRESS_GRANTED, PROGRESS_REFUSED };

struct progress_window {
	uint32_t head;
	uint32_t count;
	uint64_t bytes;
	struct {
		raft_index last;
		uint64_t bytes;
	} message[LIMIT_INFLIGHT_MESSAGES];
};

struct raft_progress {
	raft_id id;
	bool voter;    /* of the configuration, or of a joint one's C_new */
	bool outgoing; /* of a joint one's C_old; neither: a learner */
	enum progress_answer answer;
	enum progress_state state;
	raft_index match;   /* matchIndex: it has the log on disk up to here */
	raft_index had;	    /* the highest match of this term (PR2) */
	raft_index next;    /* nextIndex: the next entry to send */
	bool probing;	    /* PROBE: a message is unanswered */
	bool wanted;	    /* an append must be sent in this step */
	bool sending;	    /* a snapshot is being sent */
	raft_ms send_due;   /* SNAPSHOT: none is sent before this time */
	raft_index told;    /* the last commit index sent */
	raft_index applied; /* as the member reports it */
	/* When the member last confirmed this leader, for check-quorum, and when it last
	 * replied at all (voter_wait.h, VW3). Before its first reply, `heard` is the time of
	 * progress_init(), and `replied` is 0. */
	raft_ms heard;
	raft_ms replied;
	uint64_t round;	    /* the newest read round that it acknowledged */
	raft_ms round_sent; /* when that round was sent; 0: none */
	/* The member's newest request for a read index, the round that confirms
	 * it, and the index. read_number 0: none. */
	uint64_t read_number;
	uint64_t read_round;
	raft_index read_index;
	struct progress_window window;

	/* The extensions (raft/README.md). */
	struct acked_index_peer acked_indexes;
	struct voter_wait_peer greeting;
	struct divergence_peer divergence;
	struct repair repair;
	struct early_commit_peer early_commit;
	struct commit_notice_peer notice;
	struct idle_learner_peer idle;
	struct pacing_peer pacing;
};

/* What a new leader knows of a member: only where its own log ends. The caller
 * sets voter and outgoing. */
void progress_init(struct raft_progress *p, raft_id id, raft_index last,
		   raft_ms now);
/* The connection was lost, with all messages in flight: probe again. */
void progress_reset(struct raft_progress *p, raft_index last);
/* The member has lost its log. */
void progress_lost(struct raft_progress *p, raft_index last);
/* The leader's log no longer has the entry before next. */
void progress_snapshot(struct raft_progress *p);
/* The member has installed a snapshot that ends at index: probe there. */
void progress_installed(struct raft_progress *p, raft_index index);
/* The member's log agrees up to held, and is durable up to match <= held. */
void progress_accept(struct raft_progress *p, raft_index match,
		     raft_index held);
/* The member refused an append that began after index `refused`. The logs may
 * agree at `agree`. Return false if the answer is outdated. If the member
 * refuses the entry at match, it has lost what it acknowledged. match becomes 0
 * then, and the member is probed like a new one. */
[[nodiscard]] bool progress_reject(struct raft_progress *p, raft_index refused,
				   raft_index agree);
/* May a message with so many bytes of entries be sent now? */
bool progress_ready(const struct raft_progress *p,
		    const struct raft_config *config, uint64_t bytes);
/* A message with entries up to last has been sent. */
void progress_sent(struct raft_progress *p, raft_index last, uint64_t bytes);

void progress_check(const struct raft_progress *p, raft_index last);

#endif
