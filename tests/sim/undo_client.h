/* SPDX-License-Identifier: Apache-2.0 */
/* undo_client.h - clients edit and tag one directory from all nodes at once, as `apply` and
 * `tag` do, and change a large file, so that the history has versions of it.
 *
 * An editor draws the content that it wants. It compares that with the state of its node,
 * which may be stale, and edits only the names that differ.
 *
 *   UC1  After an edit, the directory has exactly what that editor wanted, and so no file of
 *        a rival (fs/tree/ops/edits.h, ED4). No other entry changes it, nor does a refused edit.
 *   UC2  A tag has what it was filled with, from its creation to its removal.
 *   UC3  The tree and its history are consistent.
 *
 * The checks need a state in memory. Whether an edit revokes leases and caches is judged by
 * history.h, because with this feature other clients set files by edits, too (client.h). */
#ifndef TESTS_SIM_UNDO_CLIENT_H
#define TESTS_SIM_UNDO_CLIENT_H

#include "tests/sim/client.h"

void undo_client_begin(void);
/* Make one edit, tag or change, and give up at the first failure. It runs in c's task. */
void undo_client_play(struct client *c);
void undo_client_applied(int node, const struct kv_at *at,
			 struct bytes operation, struct bytes result);

#endif
