/* SPDX-License-Identifier: Apache-2.0 */
/* old_scope.h - what a scope (scope.h) may learn of an old tree or a tag.
 *
 * The rules of fs/tree/undo/old_rights.h apply, as they do in `.raftfs`. Besides, the old path
 * must lead through the inode that is the top now. An earlier directory with the path of the top
 * may have been somebody else's volume.
 *
 * Functions return 0, -EACCES, or an error of the reads of tree.h. */
#ifndef FS_SERVER_SCOPE_OLD_SCOPE_H
#define FS_SERVER_SCOPE_OLD_SCOPE_H

#include "fs/server/scope/scope.h"
#include "fs/tree/tags/tag.h"

/* All of it is lent. */
struct old_scope {
	struct scope *scope; /* may be nullptr */
	struct kv_reader *present, *old;
	const struct fs_tag *tag; /* nullptr: `old` reads a revision */
};

/* May the caller look up this absolute path in the old tree? With `opens`, also read it.
 * -EXDEV: the path does not lead through the top there, whether it exists or not. */
[[nodiscard]] int old_scope_reach(const struct old_scope *o, const char *path,
				  bool opens);
/* May it read the file that has this name in an old directory, which it may read? */
[[nodiscard]] int old_scope_open(const struct old_scope *o, uint64_t dir,
				 struct bytes name, const struct fs_attr *attr);
/* May it read this tag as a whole? */
bool old_scope_sees_tag(struct scope *s, struct kv_reader *r,
			const struct fs_tag *tag);

#endif
