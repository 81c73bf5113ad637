/* SPDX-License-Identifier: Apache-2.0 */
/* past_files.h - finds the files whose versions `raftfsctl forget` drops. */
#ifndef FS_TREE_PAST_FILES_H
#define FS_TREE_PAST_FILES_H

#include "fs/tree/tree.h"

/* Append to inos, as uint64_t and once each, the inodes other than directories
 * that have versions and are or were at an absolute path or below it. Each name
 * stands for all that it has named, at whatever moment. r must be a view or a
 * batch. -ENOENT: the path has named nothing; -ENAMETOOLONG; -EINVAL: it has
 * "." or "..".
 *
 * *has_retired: one of the files is old content in a hidden folder (hidden.h).
 * It gets another version when that is emptied. */
MUST_USE int fs_past_files(struct kv_reader *r, const char *path,
			   struct buffer *inos, bool *has_retired);

#endif
