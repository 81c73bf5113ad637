/* SPDX-License-Identifier: Apache-2.0 */
/* old_rights.h - what an ordinary user may learn of an old tree or a tag.
 *
 * The kernel checks the modes and ACLs of that time. They are not enough, because a
 * chmod, a chown or a removal may have hidden the file since. So these rules apply, too:
 *
 *   OR1  Only its owner opens an old file or directory, or reads its attributes.
 *   OR2  A former owner does not. The present inode decides or, if that is gone, both its
 *        last version and its successor, which is what has its path now. If the history
 *        lacks the last version, nobody is known to be the owner.
 *   OR3  Nobody gets to an inode that still exists without a way to it in the present tree.
 *        A directory that is gone is passed only if its last version, the way to that and
 *        its successor admit the user.
 *   OR4  The status of a file and the target of a symbolic link need only OR3, as long
 *        as the inode exists. Afterwards they need OR1 and OR2.
 *
 * Showing other modes would enforce most of that, but root's copy of an old tree would
 * then have wrong modes.
 *
 * Functions return 0, -EACCES, or an error of the reads of tree.h. */
#ifndef FS_TREE_UNDO_OLD_RIGHTS_H
#define FS_TREE_UNDO_OLD_RIGHTS_H

#include "fs/tree/records/acl.h"
#include "fs/tree/tree.h"

/* An old tree, and the user who asks for it. */
struct fs_old_rights {
	struct kv_reader *old;
	struct kv_reader *present; /* a view */
	bool is_tag; /* each old inode is the copy of another (tags/tag.h) */
	/* Is the user the owner of this inode, or privileged to read it? */
	bool (*acts_as_owner)(void *user, const struct fs_attr *attr);
	bool (*is_admitted)(void *user, const struct acl_rights *rights);
	void *user;
	/* The user's way begins at this present inode, as it does in a bind mount. 0: the root. */
	uint64_t top;
};

/* attr and dir are inodes of the old tree. */
[[nodiscard]] int fs_old_rights_open(const struct fs_old_rights *o,
				     const struct fs_attr *attr);
[[nodiscard]] int fs_old_rights_search(const struct fs_old_rights *o,
				       uint64_t dir);
/* OR4, for the file that has this name in dir. An inode does not tell its old name, so only
 * this function finds the successor of a file. Each look-up must therefore call it. */
[[nodiscard]] int fs_old_rights_look_up(const struct fs_old_rights *o,
					uint64_t dir, struct bytes name,
					const struct fs_attr *attr);

#endif
