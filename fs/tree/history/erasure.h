/* SPDX-License-Identifier: Apache-2.0 */
/* erasure.h - records when forgotten content has left the tree, so that each
 * node can erase it from its disk (kv/erasure/eraser.h).
 *
 * FS_OP_FORGET drops versions at once, and makes a request. The content may
 * still be in an orphan or in a detached chunk (orphan.h). When the leader finds
 * that those have been purged, it proposes FS_OP_ERASE, and the request counts
 * as freed.
 *
 *   ER1  A request waits for all orphans and chunks that are older than itself,
 *        because the path of an orphan is not always known.
 *   ER2  It does not wait for an orphan that is in use. If FORGET has named that
 *        orphan, its purge makes a new request.
 *   ER3  Only the oldest and the newest request that wait are recorded. The
 *        newest covers all others, and the oldest is freed in time even if
 *        requests never cease.
 *
 * All this happens from FS_LEVEL_CONDITIONS on. Functions return 0, -EIO or
 * -EUCLEAN (record.h). */
#ifndef FS_TREE_HISTORY_ERASURE_H
#define FS_TREE_HISTORY_ERASURE_H

#include "fs/tree/change.h"

/* A FORGET has named ino. If that is an orphan, mark it. */
[[nodiscard]] int erasure_mark(struct change *c, uint64_t ino);
/* Make a request, because this operation has forgotten something. */
[[nodiscard]] int erasure_request(struct change *c);
/* A marked orphan is being purged. The entry `deleted` had removed its last
 * name. */
[[nodiscard]] int erasure_on_purged(struct change *c, uint64_t deleted);

/* Propose FS_OP_ERASE if a request is freed. */
void erasure_gc(const struct kv_gc *t);
[[nodiscard]] int op_erase(struct change *c);

/* Read what kv_machine.forgotten() returns. */
[[nodiscard]] int erasure_get(struct kv_reader *r,
			      struct kv_forgotten *forgotten);
/* Is ino a marked orphan? A failure of the store counts as yes. */
bool erasure_is_kept(struct kv_reader *r, uint64_t ino);

#endif
