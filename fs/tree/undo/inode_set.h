/* SPDX-License-Identifier: Apache-2.0 */
/* inode_set.h - collects all that paths have named: now, in any revision, or as a former
 * name (former_name.h). `r` must be a view or a batch. */
#ifndef FS_TREE_UNDO_INODE_SET_H
#define FS_TREE_UNDO_INODE_SET_H

#include "fs/tree/change.h"

/* It begins as all zeros, and keeps the order in which the inodes were found. */
struct inode_set {
	struct buffer entries; /* struct dentry */
	void *seen;	       /* tsearch(3); the keys are the numbers */
	int rc;		       /* the first failure */
};

void inode_set_deinit(struct inode_set *f);
void inode_set_add(struct inode_set *f, const struct dentry *entry);
/* False: i is past the end, or something has failed. */
bool inode_set_get(const struct inode_set *f, size_t i, struct dentry *entry);
/* Fill an empty set from an absolute path. -ENOENT in f->rc: it has named nothing;
 * -ENAMETOOLONG; -EINVAL: it has "." or "..". */
void inode_set_resolve(struct kv_reader *r, const char *path,
		       struct inode_set *f);
void inode_set_add_children(struct kv_reader *r, uint64_t dir,
			    struct inode_set *f);

#endif
