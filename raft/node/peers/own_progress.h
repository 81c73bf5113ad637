/* SPDX-License-Identifier: Apache-2.0 */
/* own_progress.h - finds out whether this node keeps up with its leader, and what
 * holds it back. Pure.
 *
 * An entry is received, saved and applied. A stage is stalled if it has had work for
 * OWN_PROGRESS_SWEEPS and has done none of it. A node that is behind for as long
 * without a stalled stage is only slow.
 *
 * Each node judges itself, because its leader cannot tell a disk from a line. Time is
 * counted in sweeps (links.h), so a pause of the process is no stall. Nothing but
 * reports depends on the result. */
#ifndef RAFT_NODE_PEERS_OWN_PROGRESS_H
#define RAFT_NODE_PEERS_OWN_PROGRESS_H

#include "raft/node/node_status.h"

enum { OWN_PROGRESS_SWEEPS = 40 };

struct own_progress_sample {
	raft_index leader_commit; /* 0: no leader was heard lately */
	raft_index last, saved, commit, applied;
	bool is_save_overdue; /* of entries, or of the term and the vote */
	size_t part_bytes;    /* of a message that has not arrived in full */
	/* Differs for each transfer of a snapshot to this node; 0: there is none. */
	uint64_t transfer;
	uint64_t transfer_work; /* rises while a transfer advances */
	bool is_loading;	/* a snapshot, which may take any time */
};

/* All zeros at first. */
struct own_progress {
	struct own_progress_sample before;
	size_t part_bytes_max; /* since the log last changed */
	/* For how many sweeps in a row each stage has left its work undone. */
	unsigned receive_sweeps, save_sweeps, apply_sweeps;
	unsigned transfer_sweeps;
	unsigned behind_sweeps;
	unsigned
		disk_sweeps; /* those of behind_sweeps that found the disk busy */
};

/* Call this once a sweep. The result is never NODE_STALLED_MTU. */
enum node_progress own_progress_sweep(struct own_progress *o,
				      const struct own_progress_sample *now);

#endif
