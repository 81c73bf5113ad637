/* SPDX-License-Identifier: Apache-2.0 */
/* ready_voters.h - which voters the cluster can count on, and how many of them
 * may fail.
 *
 * A voter is ready if writes could depend on it at once. It answers, is not under
 * repair, has not diverged, has free space, and is not behind. Only the leader
 * knows all of that, so it names the voters that are not ready in each answer to
 * a keep-alive.
 *
 * The voters also need each other for the next election. So each node names those
 * that it does not hear in its keep-alives, and counts them as not ready itself.
 * Of two voters that both reach the leader but not each other, the leader counts
 * one. With several broken links, the result may be too low.
 *
 * Nothing but reports depends on this. These functions take no lock and read no
 * clock: the caller holds the lock and passes all times. */
#ifndef KV_STATUS_READY_VOTERS_H
#define KV_STATUS_READY_VOTERS_H

#include "kv/keepalives.h"
#include "kv/status/status.h"

enum {
	/* A voter is behind if it lacks an entry that was committed between one
	 * and two of these periods ago. */
	READY_VOTERS_PERIOD_MS = 1000,
	READY_VOTERS_SILENT_MS = 2000,
};

/* All zeros at first. */
struct ready_voters {
	raft_index commit_before, commit_sampled;
	uint64_t sampled_ms;
	struct unready_voters seen; /* by ready_voters_look() */
	struct unready_voters told; /* by the leader */
	uint64_t told_ms;
};

/* Call this at least once a period, whatever the role of the node. */
void ready_voters_tick(struct ready_voters *r, raft_index commit,
		       uint64_t now_ms);
/* Name the voters that are not ready by what this node sees, for its keep-alives. */
void ready_voters_look(const struct node_status *s, uint64_t now_ms,
		       struct unready_voters *unready);
/* As the leader, name the voters that are not ready. is_low: this node's disk is
 * nearly full. */
void ready_voters_judge(const struct ready_voters *r,
			const struct node_status *s,
			const struct keepalives *keepalives, bool is_low,
			uint64_t now_ms, struct unready_voters *unready);
/* Store what the leader has said. */
void ready_voters_hear(struct ready_voters *r,
		       const struct unready_voters *unready, uint64_t now_ms);

/* Set is_unready and tolerated_failures from the other fields of the status, and
 * from the leader's list. */
void ready_voters_count(const struct unready_voters *unready,
			struct kv_status *s);

#endif
