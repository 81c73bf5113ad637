/* SPDX-License-Identifier: Apache-2.0 */
/* progress.h - tells a slow cluster from an outage, so that timeouts count only the time
 * without progress.
 *
 * At 1 Mbit/s, the largest write needs 8 s to reach the leader, and 16 s more to reach both
 * followers. Every later change waits behind it, and so may a read.
 *
 *   PG1  Progress is that of entries that are overdue: a part of them has crossed a
 *        slow link, or a backlog has shrunk. Heartbeats are none, and neither is the ordinary
 *        work of a busy cluster, which would keep a lost call waiting for ever.
 *   PG2  A follower may have an entry and wait for slower ones. So the leader reports its own
 *        progress when it answers a keep-alive. A follower that lacks committed entries
 *        counts that only up to when it last applied one.
 *   PG3  What arrives from the leader does not show that anything gets to it. So for calls that
 *        need that, progress counts only up to the last keep-alive that was answered. It must
 *        have been sent well after the route opened, behind the proposals that were offered
 *        again. A path that drops large packets then stops it too. A keep-alive can wait for
 *        seconds behind an upload. So a part of that upload which the leader confirms counts
 *        like an answered keep-alive, for as long as this node hears the leader.
 *   PG4  A link that breaks again and again moves parts, but never a whole entry. So parts
 *        count for at most PROGRESS_ENTRY_MS in which nothing is applied. That time begins
 *        anew after a pause that no waiting call outlasts. See also propose.h, P8.
 *   PG5  The node is stalled if a change would time out: it has lacked a route, a session, a
 *        result or overdue entries for a whole timeout without progress. That needs no caller,
 *        and ends with its cause. A proposal that was lost leaves no such trace, so its timeout
 *        counts until the next result, for at most two timeouts. Only the status uses this.
 *
 * The transfer of a snapshot is no progress: it can take hours, and its receiver is out of
 * service. Nothing here decides what is committed or read. The lock of kv is held. */
#ifndef KV_PROGRESS_H
#define KV_PROGRESS_H

#include "raft/node/node.h"

struct kv;
struct proposal_list;

/* The largest message, to eight followers at 1 Mbit/s. */
enum { PROGRESS_ENTRY_MS = 300000 };

/* A queue whose items have rising numbers. It is timed until it has done `target`. */
struct backlog {
	uint64_t done, target;
	uint64_t since_ms;
};

/* A time of 0 means never. */
struct kv_progress {
	struct backlog entries;	  /* to be applied */
	struct backlog proposals; /* of this node */
	uint64_t ticked_ms;
	uint64_t applied_ms;  /* when an entry was last applied */
	uint64_t reported_ms; /* when the leader last reported progress (PG2) */
	uint64_t parts_since_ms; /* PG4; 0: none have moved since applied_ms */
	uint64_t part_ms;	 /* when the last of them moved */
	uint64_t moved_ms; /* when overdue entries last made progress (PG1) */
	uint64_t confirmed_ms; /* the last keep-alive that was answered (PG3) */
	uint64_t
		behind_ms; /* when entries were last overdue, even without progress */
	/* PG5: when the node last lacked nothing, or got a result. */
	uint64_t served_ms;
	uint64_t timed_out_ms; /* PG5; 0: a result has come since */
};

/* Look for progress, and postpone the deadlines of proposals and barriers. */
void kv_progress_tick(struct kv *kv, const struct node_status *status,
		      uint64_t now_ms);
/* PG2: the leader has reported progress in answer to a keep-alive. */
void kv_progress_hear(struct kv *kv, uint64_t sent_ms, uint64_t leader_applied);
/* Was there progress within the last kv_progress_interval_ms()? */
bool kv_progress_is_recent(const struct kv *kv, uint64_t now_ms);
/* After this time an entry is overdue. While calls wait, keep-alives must be as frequent. */
uint64_t kv_progress_interval_ms(const struct kv *kv);
/* Return when calls that wait for a leader give up: timeout_ms after the leader
 * was lost, or after this node began to wait for one. So a path walk and the
 * open that follows share one timeout. UINT64_MAX: there is a leader. Lock
 * held. */
uint64_t kv_leader_deadline(const struct kv *kv);
/* Return deadline_ms, or a later time because of progress, or an earlier one because there is
 * no leader. */
uint64_t kv_progress_deadline(const struct kv *kv, uint64_t deadline_ms);

/* PG5: an entry of this node's session was applied, even if nobody waits for it any more. */
void kv_progress_on_result(struct kv *kv);
/* PG5: these proposals have reached their deadline in this tick. */
void kv_progress_on_expired(struct kv *kv, const struct proposal_list *expired);
bool kv_progress_is_stalled(const struct kv *kv);

#endif
