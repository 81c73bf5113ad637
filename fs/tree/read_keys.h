/* SPDX-License-Identifier: Apache-2.0 */
/* read_keys.h - the fewest cache keys on which a read depends.
 *
 * With fs_cache_keys_of_inode(), any rename or unlink concerns every reader. That is harmless
 * for the moment in which an entry is in flight, but not for a long backlog. */
#ifndef FS_TREE_READ_KEYS_H
#define FS_TREE_READ_KEYS_H

#include "fs/tree/cache_key.h"

/* The read is a look-up of name in the directory ino or, if name is empty, one of ino itself.
 * False: the state cannot be read. r must be a view. */
[[nodiscard]] bool fs_read_keys(struct kv_reader *r, uint64_t ino,
				struct bytes name, struct kv_cache_keys *keys);

#endif
