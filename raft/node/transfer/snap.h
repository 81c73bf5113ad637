/* SPDX-License-Identifier: Apache-2.0 */
/* snap.h - sends, receives and loads snapshots, on the event loop.
 *
 * The data directory has `snapshot-N`, a copy that is being sent or was sent
 * shortly before, and `incoming`, what is being received. Both may be deleted
 * at any time while the node is stopped.
 *
 *   S1  There is at most one transfer to each member, and SNAP_SENDS_MAX in
 *       all. One snapshot at a time is received.
 *   S2  The entries after the snapshot stay in the log while it is sent and
 *       until the receiver has them (retention.h). If that takes too many bytes
 *       or too long, the transfer is given up.
 *   S3  Between RAFT_DO_LOAD_SNAP and RAFT_EV_SNAP_LOADED no entry is delivered
 *       to the client.
 *   S4  The state is replaced before the log is reset. After a crash in
 *       between, the next start knows that the state is a snapshot, and resets
 *       the log.
 *   S5  A transfer uses only a copy that was made with the client's consent for
 *       all that was withheld when the transfer began (node.h, may_snapshot).
 *   S6  The core learns only of a snapshot that the client has verified, because it
 *       gives up its log for it. The hashes of a transfer do not show what has rotted on
 *       the sender's disk. After a refusal as damaged, the sender makes a new copy, and
 *       so finds its own damage.
 *
 * All functions are for the loop. None steps the core while it is being
 * stepped (node_internal.h, N1). */
#ifndef RAFT_NODE_TRANSFER_SNAP_H
#define RAFT_NODE_TRANSFER_SNAP_H

#include "raft/node/node_internal.h"
#include "raft/snapshot/snap_copy.h"
#include "raft/snapshot/snap_pace.h"
#include "raft/snapshot/snap_work.h"

enum {
	SNAP_SENDS_MAX = 2,
	SNAP_CALLERS_MAX = 4, /* connections that offer a snapshot */
	/* A connection without a frame for so many sweeps is broken. */
	SNAP_SILENT_SWEEPS = 20,
	/* A transfer without progress on its receiver is given up. */
	SNAP_STALL_MS = 120000,
	/* Pause before a refused transfer is repeated. */
	SNAP_AGAIN_MS = 2000,
	SNAP_KEEP_MS = 60000, /* how long an unused copy is kept */
	/* How long `incoming` is kept without a transfer. */
	SNAP_STAGING_KEEP_MS = 600000,
	/* How long the receiver may take to make progress with the entries
	 * after the snapshot. */
	SNAP_FOLLOW_MS = 15000,
};

struct snap_send;
struct snap_receive;

/* A snapshot that was received completely, until it is loaded or obsolete. */
struct snap_staged {
	raft_id from; /* 0: there is none */
	raft_term term;
	struct raft_pos pos;
	/* Its configuration, of the entry at change.index. */
	struct buffer members;
	struct raft_change change;
};

struct snap {
	struct node *node;
	struct snap_work *work;
	struct snap_message message; /* scratch space for one frame */
	struct node_snapshots counts;

	/* Sending. */
	_Atomic raft_ms stall_ms; /* SNAP_STALL_MS; shorter in tests */
	LIST_HEAD(, snap_send) sends;
	struct snap_copy *copy; /* the newest copy; nullptr: none */
	unsigned copy_users;
	bool is_copy_damaged; /* so no further transfer gets it */
	/* Of the newest copy, or the one that is being made: the question to
	 * may_snapshot(), and its answer (S5). */
	raft_index copy_withheld, copy_erased;
	raft_ms copy_used;    /* when it was last used */
	struct snap_job make; /* makes the next copy and removes the last one */
	struct snap_copy *made, *dropped;
	char *make_path; /* nullptr: only remove the last one */
	int make_rc;	 /* error of the last attempt; 0: none to report */
	bool making;
	struct snap_pace pace;
	uv_timer_t pacer;
	bool is_pacing; /* the timer runs */

	/* Receiving. */
	LIST_HEAD(, snap_receive) receives;
	/* The one whose offer was accepted, or nullptr. */
	struct snap_receive *receiving;
	char *incoming;
	/* When `incoming` was last used; 0: it is empty. */
	raft_ms staging_used;
	struct snap_staged staged;
	struct snap_job load, clean;
	bool loading, cleaning;
	bool load_waits; /* for the end of a delivery */
	bool clean_all;	 /* also remove copies left by an earlier run */
	int load_rc;
	/* Set by the saver when the log begins after this index. */
	_Atomic raft_index reset;
};

/* --- snap.c --------------------------------------------------------------- */

/* Start, together with the core. */
void snap_begin(struct node *n);
/* Stop, while the loop closes its handles. Waits for the snapshot thread. */
void snap_stop(struct node *n);
void snap_deinit(struct node *n); /* after the loop has ended */
/* None of the following does anything before snap_begin(). */
void snap_iterate(struct node *n);
void snap_sweep(struct node *n);
void snap_collect(struct node *n); /* take the results of the threads */
bool snap_is_loading(const struct node *n);
void snap_status(const struct node *n, struct node_snapshots *out);
/* Begin to remove the files of snapshots that may have what is erased up to
 * index. Return whether none is left. */
bool snap_erase(struct node *n, raft_index index);

/* These carry out actions of the core. */
void snap_send(struct node *n, raft_id to);
void snap_load(struct node *n, struct raft_pos pos);
/* A member has connected to offer a snapshot, and its HELLO is answered. The
 * connection is given. */
void snap_receive_welcome(struct node *n, struct conn *c, raft_id from);

/* Return the copy for a transfer; give it back with snap_copy_put(). nullptr with
 * *rc 0: it is being made, so try again next iteration. nullptr otherwise: *rc is
 * the reason. withheld: see S5. */
struct snap_copy *snap_copy_get(struct snap *snap, raft_index withheld,
				int *rc);
void snap_copy_put(struct snap *snap);
/* Remove what was received of an incomplete snapshot. */
void snap_clean(struct snap *snap);
/* Close the connection of a transfer, if it has one, without telling the transfer. */
void snap_hang_up(struct conn **conn);

/* --- snap_send.c ---------------------------------------------------------- */

void snap_send_iterate(struct snap *snap);
void snap_send_sweep(struct snap *snap);
void snap_send_stop(struct snap *snap);
void snap_send_deinit(struct snap *snap);

/* --- snap_receive.c ------------------------------------------------------- */

void snap_receive_iterate(struct snap *snap);
void snap_receive_sweep(struct snap *snap);
void snap_receive_stop(struct snap *snap);
void snap_receive_deinit(struct snap *snap);
/* The snapshot has been loaded. */
void snap_receive_loaded(struct snap *snap);

#endif
