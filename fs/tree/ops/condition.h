/* SPDX-License-Identifier: Apache-2.0 */
/* condition.h - the version of a file that scripts see, and the conditions
 * FS_IF_VERSION and FS_EXCL of operations on whole files.
 *
 * The version is not fs_attr.version, which changes only with the content. Its
 * upper 40 bits are the log index of the last change that set the ctime. An
 * entry makes at most one file, so a file that is made again has a new index.
 *
 * Its lower 13 bits are a hash of the inode number and the ctime. They matter
 * only where an index repeats: a cluster that is restored from a backup, or
 * recovered, continues with indexes that the lost cluster had used. The ctime
 * alone would not do, because consecutive entries can have the same time.
 *
 *   CO1  From FS_LEVEL_CONDITIONS on, a file has no version twice within 2^40
 *        entries, and none that an earlier file of its name had.
 *   CO2  No version is 0.
 *   CO3  A conditional change is not made in what a REPLACE has retired
 *        (staging.h). It would be acknowledged, but nobody could find it.
 *
 * tree.h declares fs_file_version(). Functions return 0 or a negative errno
 * (record.h). */
#ifndef FS_TREE_OPS_CONDITION_H
#define FS_TREE_OPS_CONDITION_H

#include "fs/tree/change.h"

/* Check the condition of an operation on a name, if it has one. Call it before
 * anything else. -ECANCELED: FS_IF_VERSION does not hold, as for a missing name;
 * -EISDIR, -ELOOP, -EINVAL: the name is not a regular file, so it has no
 * version. With FS_EXCL, -EEXIST: the name exists; -ENOENT: dir is not in the
 * tree. */
[[nodiscard]] int condition_check_name(struct change *c);
/* The same for FS_IF_VERSION of an operation on `ino`. It does not hold for a
 * file that has no name in the tree. */
[[nodiscard]] int condition_check_inode(struct change *c);
/* -ENOENT: the file has no name in the tree (CO3); -ESTALE: it is purged. */
[[nodiscard]] int condition_require_name(struct kv_reader *r, uint64_t ino);

#endif
