/* SPDX-License-Identifier: Apache-2.0 */
/* copied_data.h - a node whose data directory is a copy (place_file.h).
 *
 * The original may have acknowledged writes since the copy was made, and may still run. So
 * the core waits for all voters (raft/core/extensions/voter_wait.h, VW6). The directory becomes
 * the original when that wait is over, or when the user confirms that it was only moved
 * (node.h, node_confirm_move()).
 *
 * The former original is outdated from then on, but its own files do not show it. So each
 * directory has a generation, which is 0 until it is copied, and the peers remember it:
 *
 *   CD1  A copy draws a generation above all that it knows for itself, when it has links to
 *        all voters or its wait has ended otherwise. It does not draw one earlier, so that a
 *        copy that is started by mistake, and stopped again, supersedes nothing.
 *   CD2  A HELLO names the sender's generation. The receiver saves a higher one than it
 *        knows before it answers. A copy has met a voter only when the answer names its
 *        generation (voter_wait.h, VW8).
 *   CD3  A HELLO also names what the sender has saved for the receiver. If that is above the
 *        receiver's generation, the receiver is superseded. It becomes a copy before it uses
 *        that connection. An answer counts too, because nobody calls an old address.
 *
 * So every voter that a copy has met stops the former original. These voters cannot:
 *   - One that runs release 1.0.0. It counts as met without a record.
 *   - One that has had no link to the copy, because it was down when the move was confirmed,
 *     or has joined later. It makes its record with the first link.
 *   - One whose file `place` was deleted. A damaged file makes it wait like a copy. */
#ifndef RAFT_NODE_DATADIR_COPIED_DATA_H
#define RAFT_NODE_DATADIR_COPIED_DATA_H

#include <pthread.h>
#include <stdatomic.h>

#include "raft/node/datadir/place_file.h"
#include "raft/snapshot/snap_work.h"
#include "raft/transport/wire.h"

struct copied_data {
	/* For writes of the file and of `state`, while there is a core. Only the loop changes
	 * state.peers, so it reads them without the mutex. */
	pthread_mutex_t mutex;
	struct place_file file;
	struct place_state state;
	enum place_verdict found; /* why it last became a copy */
	/* These two publish `state` to the loop, while the core runs. */
	atomic_bool is_copy;
	_Atomic uint64_t generation;
	uint64_t announced; /* the generation in this node's HELLOs */
	bool has_drawn;	    /* since it last became a copy (CD1) */
	bool has_warned;    /* that a record failed */
	struct snap_job renewal;
	bool is_renewing;
	/* The time and the end of the log when the last renewal began. */
	raft_ms renewed_ms;
	raft_index renewed_last;
	/* The core has not yet trusted the directory. */
	atomic_bool must_stay_copy;
};

struct node;
struct peer;

/* Examine the directory, before the identity is saved. An error comes with a line. */
[[nodiscard]] int copied_data_open(struct node *n, struct buffer *problem);
void copied_data_close(struct node *n);
/* Before the core starts, and after it and the snapshot thread have stopped. */
void copied_data_start(struct node *n, struct raft_boot *boot);
void copied_data_stop(struct node *n);
/* At the end of a loop iteration. */
void copied_data_iterate(struct node *n);

/* For a HELLO to `target`. */
struct wire_generations copied_data_generations(const struct node *n,
						raft_id target);
/* CD2, before a caller gets its answer, and CD3, before any connection is used. Both
 * block on the disk, but only if the HELLO brings a new generation. */
void copied_data_record(struct node *n, const struct wire_hello *hello);
void copied_data_hear(struct node *n, const struct wire_hello *hello);
/* Is this node a copy whose generation the peer has yet to save (CD2)? */
bool copied_data_is_unaware(const struct peer *p);
/* Every SWEEP_MS: greet such a peer again. */
void copied_data_sweep(struct peer *p);

/* Why the directory counts as a copy, for the user. nullptr: the core does not wait. */
const char *copied_data_reason(const struct node *n);
/* What the user can do about that. */
const char *copied_data_remedy(const struct node *n);

#endif
