/* SPDX-License-Identifier: Apache-2.0 */
/* op_empty.h - tells a node when it should not rely on FS_OP_EMPTY.
 *
 * That operation fails after a patch, and after more writes in place than a lineage can list
 * (records/lineage.h). */
#ifndef FS_TREE_OPS_OP_EMPTY_H
#define FS_TREE_OPS_OP_EMPTY_H

#include "fs/tree/tree.h"

/* Are such changes to be expected from another session than this one? They are if it is in the
 * queue for the turn (lock/turn.h), or has not closed a file that is being changed in place.
 * Writers that only replace, extend or append do not count. If the store fails: no. */
bool fs_empty_is_contended(struct kv_reader *r, uint64_t ino, uint64_t session);

#endif
