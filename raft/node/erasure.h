/* SPDX-License-Identifier: Apache-2.0 */
/* erasure.h - removes entries from the data directory because the client has
 * forgotten their content, and withholds them from new nodes until then. For
 * raft/node/ only; node.h has the client's functions.
 *
 * The log drops whole segments, and only what the state holds durably. So the
 * segment in use is ended first. The client then flushes its state, and
 * retention.h lets the log be cut after that segment. Last, the files of
 * snapshots are removed (snap.h).
 *
 *   NE1  Members get ERASURE_GRACE_MS to save the entries that are to go. One
 *        that is away for longer gets a snapshot.
 *   NE2  A snapshot that is being sent is not given up, because frequent
 *        requests could then keep a node from ever catching up. Its receiver
 *        erases by itself.
 *   NE3  A node that needs the log from its beginning gets no withheld entry.
 *        The core is told that the log is cut, so it sends a snapshot.
 *
 * For the loop, except for the atomic fields. */
#ifndef RAFT_NODE_ERASURE_H
#define RAFT_NODE_ERASURE_H

#include <stdatomic.h>

#include "raft/core/raft.h"

struct node;

enum { ERASURE_GRACE_MS = 3000, ERASURE_LOOK_MS = 100 };

/* It begins as all zeros. */
struct erasure {
	_Atomic raft_index withheld; /* of node_withhold() */
	_Atomic raft_index wanted;   /* of node_erase() */
	_Atomic raft_index done;     /* for node_erased() */

	/* The index that is being erased. Later requests wait for it. */
	raft_index target;
	raft_ms ended_ms; /* when its segment was found ended; 0: not yet */
	raft_ms due;	  /* of the next look */
	atomic_bool is_queued;	     /* the saver has yet to answer */
	_Atomic raft_index log_done; /* its last answer */
	bool has_newcomer;	     /* it gets a snapshot instead (NE3) */
};

void erasure_iterate(struct node *n);
/* Must an append with the entries after this index be dropped (NE3)? */
bool erasure_withholds(struct node *n, raft_index after);

#endif
