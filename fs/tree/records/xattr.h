/* SPDX-License-Identifier: Apache-2.0 */
/* xattr.h - the extended attributes of an inode and their record.
 *
 * All attributes of an inode share one record, as they share one block on ext4.
 * The inode has the size of that record, so an inode without attributes costs
 * no further read. They are changed in memory, and inode_put() stages them.
 *
 *   XA1  The record exists exactly if inode.xattr_bytes is not 0, and has
 *        that size.
 *   XA2  Names are unique, and each attribute passes xattr_refusal().
 *   XA3  The record counts against the total while the inode has a name.
 *
 * Functions return 0 or a negative errno (record.h). */
#ifndef FS_TREE_RECORDS_XATTR_H
#define FS_TREE_RECORDS_XATTR_H

#include "fs/tree/records/inode.h"

struct xattr {
	struct bytes name;
	struct bytes value;
};

/* May an inode of this mode have the attribute? Errors as for
 * fs_xattr_check_name(), and -EINVAL: a malformed ACL; -EACCES: a default ACL
 * on something other than a directory; -EOPNOTSUPP: an ACL on a symbolic
 * link. */
[[nodiscard]] int xattr_refusal(uint32_t mode, struct xattr xattr);
bool xattr_is(struct bytes name, const char *text);
bool xattr_is_acl(struct bytes name);

/* Read the record into inode->xattrs. The functions below require that, unless
 * the inode is new. */
[[nodiscard]] int xattr_load(struct kv_reader *r, struct inode *inode);
/* *value is lent until the next change of the attributes. */
bool xattr_find(const struct inode *inode, struct bytes name,
		struct bytes *value);
/* Change the attributes in memory; the caller checks the limit and updates
 * xattr_bytes. The name to add must be new; the name to remove may be
 * absent. */
void xattr_add(struct inode *inode, struct xattr xattr);
void xattr_remove(struct inode *inode, struct bytes name);
/* Replace them all by a record, or by none, and set xattr_bytes. False: the record is too
 * large or violates XA2, and the inode must not be put. */
bool xattr_replace_all(struct inode *inode, struct bytes record);
/* Does XA2 hold? */
bool xattr_is_sound(const struct inode *inode);

#endif
