/* SPDX-License-Identifier: Apache-2.0 */
/* durable_log.h - tracks what a core has been told is durable in its log.
 *
 * The tracker follows the core's saves and their completion. It records the
 * term of each entry, the hard state and the commit index. A later boot must
 * find exactly that, plus a prefix of the saves that were in progress:
 *
 *   D1  A completed save survives a crash. Saves in progress may survive, in
 *       order and each as a whole. A snapshot that was being loaded is there
 *       completely or not at all.
 *
 * The world owns all memory. */
#ifndef TESTS_SIM_DURABLE_LOG_H
#define TESTS_SIM_DURABLE_LOG_H

#include "raft/core/raft.h"

struct durable_log_save {
	raft_seq seq;
	struct raft_hard hard;
	raft_index keep, last, commit;
	raft_term *terms; /* of keep + 1 ... last */
};

struct durable_log {
	raft_id id; /* 0: nothing is known yet */
	struct raft_hard hard;
	raft_index commit; /* only what was saved with the log */
	raft_index base;   /* the log on disk begins after it */
	raft_index last;
	raft_term *terms; /* by index; not valid below base */
	size_t capacity;
	struct durable_log_save *saves; /* in progress, oldest first */
	size_t save_count;
	size_t save_capacity;
	struct raft_pos loading; /* a snapshot; index 0: none */
};

void durable_log_reset(struct durable_log *t); /* the disk is gone */

/* Record a SAVE act. The terms of its entries are read from the core. */
void durable_log_save(struct durable_log *t, const struct raft *core,
		      const struct raft_action *action);
/* All saves up to seq are durable. */
void durable_log_saved(struct durable_log *t, raft_seq seq);

/* Record a LOAD_SNAP act, and later its completion. */
void durable_log_load(struct durable_log *t, const struct raft_action *action);
void durable_log_loaded(struct durable_log *t);

/* Check what a new life of incarnation id has found on its disk. With trust,
 * which is for a damaged disk, anything is accepted. Return nullptr, or a static
 * text that says how D1 is violated. */
const char *durable_log_boot(struct durable_log *t, raft_id id,
			     const struct raft_boot *boot, bool trust);

/* Is the entry with this index and term durable? Any index that a snapshot
 * covers counts as durable. The caller must check that snapshots hold only
 * committed entries. */
bool durable_log_has(const struct durable_log *t, raft_index index,
		     raft_term term);

#endif
