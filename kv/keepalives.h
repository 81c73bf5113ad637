/* SPDX-License-Identifier: Apache-2.0 */
/* keepalives.h - what the leader has last heard of each session.
 *
 * The table has the last keep-alive and the last usage report of each session
 * since this node became leader, for at most KEEPALIVES_SESSIONS sessions.
 *
 * These functions take no lock and read no clock: the caller holds the lock and
 * passes the time. */
#ifndef KV_KEEPALIVES_H
#define KV_KEEPALIVES_H

#include <uthash.h>

#include "base/limits.h"
#include "kv/usage/report.h"

enum { KEEPALIVES_SESSIONS = 4 * LIMIT_PEERS };

struct keepalives_entry {
	uint64_t session;
	/* When this leader first knew of the session; its timeout counts from
	 * here. */
	uint64_t since_ms;
	/* Of the last keep-alive; 0: none since this node leads. */
	uint64_t heard_ms;
	uint64_t owner;	     /* Raft id, from the state; 0: not read yet */
	uint64_t awaited_ms; /* of the last keepalives_await(); 0: never */
	uint64_t ended_ms;   /* when its end was proposed; 0: never */
	uint64_t applied;
	bool low;		       /* the node's data disk is nearly full */
	bool has_margin;	       /* with `low` (space.h) */
	bool can_lead;		       /* leadership/successor.h */
	struct unready_voters unready; /* as that node sees it */
	/* ahead_ms is known: the node's clock minus this leader's. */
	bool compared;
	int64_t ahead_ms;
	/* Raft id. 0: no keep-alive yet, or the node has a newer session. */
	uint64_t node;
	uint64_t sent_ms; /* of its last keep-alive */
	struct report_receiver reports;
	struct list_position received; /* for the answer to that keep-alive */
	UT_hash_handle hh;
};

struct keepalives {
	struct keepalives_entry *sessions;
};

/* Begin with an empty table, because this node has just become leader. */
void keepalives_reset(struct keepalives *k);
/* Store a keep-alive. Return false if the table is full. */
bool keepalives_hear(struct keepalives *k, const struct alive *a, uint64_t node,
		     uint64_t now_ms);
/* Store a keep-alive without a session. It counts for the session that the node cannot know
 * yet, because it has applied only so much. */
void keepalives_await(struct keepalives *k, uint64_t node, uint64_t applied,
		      uint64_t now_ms);
/* Return the last keep-alive of the node, or nullptr if there was none since the
 * last reset. */
const struct keepalives_entry *
keepalives_last_report(const struct keepalives *k, uint64_t node);
/* Return the entry of a live session; it is created if necessary. nullptr: the
 * table is full. */
struct keepalives_entry *keepalives_find(struct keepalives *k, uint64_t session,
					 uint64_t now_ms);
/* Remove all sessions that are not in `live`. */
void keepalives_keep(struct keepalives *k, const uint64_t *live, size_t count);
/* Return the last complete report of a session. It is unknown, with the index
 * 0, if there is none. */
const struct report *keepalives_report(const struct keepalives *k,
				       uint64_t session);

#endif
