/* SPDX-License-Identifier: Apache-2.0 */
/* pipeline.h - the path of an entry through a node.
 *
 * propose.c brings proposals to the leader, driver.c steps the core and carries
 * out its actions, and deliver.c passes committed entries to the client. For
 * raft/node/ only; the loop owns all of it. */
#ifndef RAFT_NODE_PIPELINE_H
#define RAFT_NODE_PIPELINE_H

#include "raft/node/node.h"
#include "raft/node/peers/links.h"
#include "raft/node/stamper.h"

enum {
	/* iteration.c, trim_tail() */
	TAIL_BYTES = 32 << 20,
	TAIL_DELIVERED_BYTES = LIMIT_INFLIGHT_BYTES,
	TAIL_SPENT_BYTES = 4 << 20,
	TAIL_ENTRIES = 1 << 16,
	/* Bytes forwarded to the leader and not delivered here yet. */
	FORWARD_BYTES_MAX = 8 << 20,
	GATHER_MS =
		5, /* the longest that a group waits for a save (propose.c, NP6) */
	GATHER_BYTES = 64 << 10,
	NOTICE_MS = 3,	  /* raft/core/extensions/commit_notice.c */
	SLOW_SAVE_MS = 2, /* even a fast save can span one tick of the clock */
	/* raft/core/extensions/idle_learner.c. With the sync of a batch, a watch lags by up to 20
	 * ms. */
	LEARNER_BATCH_MS = 15,
	REOPEN_FULL_MS = 20,
	REOPEN_REFUSED_MS = 500,
	/* A limit that references have inflated is long gone by then
	 * (raft/core/extensions/flight.h, FL3). */
	REFERRED_MS = 30 * FLIGHT_KEPT_MS,
};

/* --- The route for proposals ---------------------------------------------- */

struct route {
	bool open;
	raft_term term; /* The route is identified by term, leader and link. */
	raft_id leader; /* 0: there is none */
	uint64_t link;	/* to the leader; 0: none */
	raft_ms reopen; /* closed by a refusal until then; 0: it is not */
	/* Bytes that were forwarded on it and not delivered here yet. */
	uint64_t ahead;
	raft_ms gather_until;
	bool is_gathering; /* proposals wait for that time or for a save */
};

struct proposal_batch {
	size_t count;
	size_t bytes;
	size_t own;	      /* entries that this node's client proposed */
	bool is_awaited_here; /* a caller waits for one of those */
	struct entry *entries[LIMIT_MESSAGE_ENTRIES];
	uint32_t sizes[LIMIT_MESSAGE_ENTRIES];
};

/* --- Actions that wait, entries that are delivered ------------------------ */

struct held_queue {
	struct raft_action *at;
	size_t head, count, capacity;
	size_t apply_count; /* of the actions that are a RAFT_DO_APPLY */
};

enum { PIECES_MAX = 128, PIECE_BYTES = LIMIT_UNAPPLIED_BYTES / 64 };

/* What is delivered is durably known to be committed after this time. */
enum { COMMIT_SYNC_MS = 1000 };

struct commit_sync {
	raft_index durable; /* in the log, or in the file `committed` */
	raft_index awaited; /* must be durable at `due` */
	raft_ms due;	    /* 0: nothing is awaited */
	bool is_needed;	    /* the next chunk syncs the file */
};

/* How much of what was delivered is not applied yet, counted in pieces. */
struct delivery {
	raft_index committed; /* entries up to here may be delivered */
	raft_index delivered;
	raft_index applied;
	uint64_t bytes; /* delivered and not applied */
	struct {
		raft_index last;
		uint64_t bytes;
	} pieces[PIECES_MAX];
	size_t head, count;
	struct commit_sync sync;
};

/* As many entries as the client applies in one batch. An empty chunk stands
 * for a sync of the file `committed`. */
struct delivery_chunk {
	size_t count;
	struct entry *entries[LIMIT_APPLY_ENTRIES];
};

/* driver.c: step the core with *ev, set ev->now, and carry out the resulting
 * actions. Return the result of raft_step(). */
int driver_step(struct node *n, struct raft_event *ev);
struct stamper_time driver_read_clocks(void);
void driver_saved(struct node *n, raft_seq seq);
void driver_receive(struct node *n, struct conn *c, struct peer *p);
/* Let the core keep the sizes of a log of `count` entries, and of those that one
 * step can add. */
void driver_fit_size_ring(struct node *n, size_t count);
void driver_deinit(struct node *n);

/* entries.c */
/* Fetch the entries (after, last] into n->scratch.gathered, with one reference
 * each. Return false if the log no longer has all of them. */
[[nodiscard]] bool entries_gather(struct node *n, raft_index after,
				  raft_index last);
/* Return the entry from memory or disk, with one reference. nullptr: it was cut
 * off the log. If the log cannot be read, the process exits. */
struct entry *entries_get(struct node *n, raft_index index);

/* deliver.c */
void deliver_init(struct delivery *d, raft_index applied);
void deliver_iterate(struct node *n);
bool deliver_is_due(const struct node *n);
void deliver_take(struct node *n, struct delivery_chunk *chunk);
/* Give the chunk to the client. This blocks, so it is not done on the loop. */
void deliver_give(struct node *n, struct delivery_chunk *chunk);

/* propose.c */
void propose_receive(struct node *n, struct peer *p);
void propose_refused(struct node *n, struct peer *p);
/* So many bytes were committed, whoever proposed them. UINT64_MAX: a snapshot
 * replaced everything. */
void propose_delivered(struct node *n, uint64_t bytes);
void propose_iterate(struct node *n);
void propose_deinit(struct node *n);

#endif
