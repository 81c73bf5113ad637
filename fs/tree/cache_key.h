/* SPDX-License-Identifier: Apache-2.0 */
/* cache_key.h - the cache keys (kv/apply/machine.h) of what an operation may
 * change. They follow from the operation alone, without the state. Nodes exchange them
 * (proto/kv.proto, BacklogKeys), so all releases must compute them alike.
 *
 * One cache key stands for an inode: its attributes, its content and, for a
 * directory, its listing. Another stands for a name in a directory.
 *
 * Which inode has a name is only known when an operation is applied. So an
 * unlink, for example, does not name the inode whose link count it lowers. A
 * reader of an inode therefore also depends on its only name or, if that is not
 * known, on FS_CACHE_KEY_ANY_NAMED.
 *
 * The end of a session is no operation, and has KV_CACHE_KEY_SESSION_END. A list of
 * edits has more names than keys, and so has KV_CACHE_KEY_ANYTHING.
 *
 * Locks, the usage, the top of a staging directory and the removal of orphans
 * are not covered. */
#ifndef FS_TREE_CACHE_KEY_H
#define FS_TREE_CACHE_KEY_H

#include "fs/tree/tree.h"

/* The cache key of an inode is its number. */
enum { FS_CACHE_KEY_ANY_NAMED = 0 };

/* Different names may share a key, but a name and an inode never do. */
uint64_t fs_cache_key_of_name(uint64_t dir, struct bytes name);
/* An operation has this key if it may change any name in dir. So a reader of a
 * name depends on it, too. */
uint64_t fs_cache_key_of_names(uint64_t dir);
/* An operation has this key, besides that of the inode, if it sets the owner,
 * the mode or an ACL, or adds a name (fs/mount/cache/dentry_cache.h, NC4). */
uint64_t fs_cache_key_of_rights(uint64_t ino);
/* Return the inode of such a key, or 0 for any other key. */
uint64_t fs_inode_of_rights(uint64_t cache_key);
/* Return what a reader of the inode depends on if it knows no name. */
struct kv_cache_keys fs_cache_keys_of_inode(uint64_t ino);
struct kv_cache_keys fs_cache_keys_of_op(const struct fs_op *op);

#endif
