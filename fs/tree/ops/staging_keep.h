/* SPDX-License-Identifier: Apache-2.0 */
/* staging_keep.h - lets a file keep its inode, and so its locks, over a REPLACE
 * (staging.h), from FS_LEVEL_CONDITIONS on.
 *
 * The staging directory has a copy at the path of the file, and the proposer
 * has found the two equal. It then gives the file an extra link in a second
 * staging directory, named after the inode number of the copy. The REPLACE has
 * that directory as `links_dir`, and one claim for each extra link in `claims`.
 * If a claim still holds, the extra link and the copy exchange their inodes
 * first. If not, the copy replaces the file as usual, so a claim never makes a
 * REPLACE fail.
 *
 * The REPLACE cannot link the file by itself. It does not have the cache key of
 * the file (cache_key.h), so kernels would go on caching the file with its old
 * name as the only one.
 *
 *   SK1  A claim holds if the linked file has the same path below the target as
 *        the copy has below the staging directory, both have the same mode, owner
 *        and quota, and the content and extended attributes of the file are those
 *        of the time of the claim.
 *
 * lock.h declares what the proposer needs, and this file what op_replace()
 * does. Functions return 0 or a negative errno (record.h). */
#ifndef FS_TREE_OPS_STAGING_KEEP_H
#define FS_TREE_OPS_STAGING_KEEP_H

#include "fs/tree/tree.h"

struct change;

/* -EINVAL: the claims are malformed or too many; -ECANCELED: links_dir was
 * discarded. */
[[nodiscard]] int staging_keep_check(struct change *c);
/* Stage the exchange for each claim that holds. This is never refused. */
[[nodiscard]] int staging_keep_apply(struct change *c);

#endif
