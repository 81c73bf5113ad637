/* SPDX-License-Identifier: Apache-2.0 */
/* rollback_history.h - what calls are promised, even on a machine that goes back in time.
 *
 * The history belongs to the world, so it remembers what a machine forgets. A call that
 * is in an image is answered once more after each rollback.
 *
 *   RH1  All nodes apply the same call at an index, with the same result.
 *   RH2  A call takes effect at most once.
 *   RH3  A result that a call gets is the one with which it was applied.
 *   RH4  No other write comes between two writes under the same exclusive lock, not even
 *        a forgotten one of the same process.
 *
 * If not all peers know of the loss, only the session shows it (kv/rollback.h, RB2). The
 * calls in flight are then excused from RH4, and after a snapshot also from RH2 and RH3.
 * After a snapshot, so are later writes under their locks from RH4. raftfs(8) says: "a lock
 * that was freed after the image may have two owners". */
#ifndef TESTS_SIM_ROLLBACK_HISTORY_H
#define TESTS_SIM_ROLLBACK_HISTORY_H

#include "tests/sim/sim.h"

void rollback_history_begin(void);
/* Return the number of a new call, for fs_op.mtime_ns. `previous` is the last write under
 * the same lock, or 0. */
uint32_t rollback_history_call(int node, bool is_locked, uint32_t previous);
void rollback_history_answered(uint32_t number, int status,
			       struct bytes result);
void rollback_history_applied(int node, const struct kv_at *at,
			      struct bytes operation, struct bytes result);
void rollback_history_restored(int node, bool is_known);
void rollback_history_loads_snapshot(int node);
/* May a snapshot have hidden a rollback from the node? Its session can then have a lock that
 * it has forgotten, until it is restarted. */
bool rollback_history_may_be_unaware(int node);

#endif
