/* SPDX-License-Identifier: Apache-2.0 */
/* op_xattr.c - everything that changes extended attributes: setting, removing,
 * the inheritance of ACLs, and the loss of privileges. */
#include <sys/stat.h>

#include "fs/tree/change.h"
#include "fs/tree/history/history.h"
#include "fs/tree/records/acl.h"
#include "fs/tree/records/xattr.h"

enum { PERMISSION_BITS = 0777 };

/* Account for the attributes as they are in memory (xattr.h, XA1 and XA3).
 * -ENOSPC: they have grown beyond their own limit or another one. */
static int charge(struct change *c, struct inode *inode)
{
	size_t size = inode->xattrs.size;
	int rc = size > LIMIT_XATTR_BYTES ? -ENOSPC : 0;

	if (rc == 0 && inode->attr.nlink > 0) {
		rc = change_usage(c, inode, inode->xattr_bytes, size);
	} else if (rc == 0 && size > inode->xattr_bytes &&
		   c->at->level >= FS_LEVEL_CONDITIONS) { /* orphan_count.h */
		rc = change_require_room(
			c, inode,
			(struct usage_part){.bytes =
						    size - inode->xattr_bytes});
	}
	if (rc == 0) {
		inode->xattr_bytes = (uint16_t)size;
	}
	return rc;
}

/* A list that expresses no more than the mode is not stored. */
static void add_access_acl(struct inode *inode, struct bytes acl)
{
	if (acl_is_extended(acl)) {
		xattr_add(inode,
			  (struct xattr){bytes_of_text(FS_ACL_ACCESS), acl});
	}
}

static int set(const struct fs_op *op, struct inode *inode)
{
	struct xattr xattr = {op->name, op->data};
	struct bytes old;
	bool exists = xattr_find(inode, op->name, &old);
	int rc = xattr_refusal(inode->attr.mode, xattr);

	if (rc != 0) {
		return rc;
	}
	if (op->flags & (exists ? FS_EXCL : FS_MUST_EXIST)) {
		return exists ? -EEXIST : -ENODATA;
	}
	if (op->data.size > LIMIT_XATTR_BYTES) {
		return -ENOSPC;
	}
	xattr_remove(inode, op->name);
	if (!xattr_is(op->name, FS_ACL_ACCESS)) {
		xattr_add(inode, xattr);
		return 0;
	}
	add_access_acl(inode, op->data);
	inode->attr.mode &= ~(uint32_t)PERMISSION_BITS;
	inode->attr.mode |= acl_mode(op->data);
	if ((op->flags & FS_KILLPRIV) && op->caller_gid != inode->attr.gid) {
		inode->attr.mode &= ~(uint32_t)S_ISGID;
	}
	return 0;
}

/* As on ext4, it is not an error to remove an ACL that does not exist. */
static int unset(const struct fs_op *op, struct inode *inode)
{
	xattr_remove(inode, op->name);
	return inode->xattrs_changed || xattr_is_acl(op->name) ? 0 : -ENODATA;
}

int op_xattr(struct change *c)
{
	const struct fs_op *op = c->op;
	CLEANUP(inode_deinit) struct inode inode = {};
	int rc = inode_get(c->r, op->ino, &inode);

	if (rc == 0) {
		rc = change_require_owner(c, &inode);
	}
	if (rc == 0) {
		rc = xattr_load(c->r, &inode);
	}
	if (rc == 0) {
		rc = op->kind == FS_OP_SETXATTR ? set(op, &inode)
						: unset(op, &inode);
	}
	if (rc == 0) {
		rc = charge(c, &inode);
	}
	if (rc != 0) {
		return rc;
	}
	change_touch(c, &inode);
	inode_put(c->b, &inode);
	if (inode_is_dir(&inode)) {
		history_note_rights(c, op->ino);
	}
	notification_add_attr(c, op->ino);
	change_result(c, &inode);
	return 0;
}

int op_xattr_inherit(struct change *c, struct inode *dir, struct inode *made)
{
	struct xattr acl = {.name = bytes_of_text(FS_ACL_DEFAULT)};
	int rc;

	if (c->at->level < FS_LEVEL_POSIX || inode_is_link(made)) {
		return 0;
	}
	rc = xattr_load(c->r, dir);
	if (rc != 0) {
		return rc;
	}
	if (!xattr_find(dir, acl.name, &acl.value)) {
		made->attr.mode &= ~(c->op->umask & PERMISSION_BITS);
		return 0;
	}
	made->attr.mode &= acl_mode(acl.value) | ~(uint32_t)PERMISSION_BITS;
	add_access_acl(made, acl.value);
	if (inode_is_dir(made)) {
		xattr_add(made, acl);
	}
	return charge(c, made);
}

int op_xattr_drop_privileges(struct change *c, struct inode *inode)
{
	int rc = xattr_load(c->r, inode);

	if (rc != 0) {
		return rc;
	}
	if ((c->op->flags & FS_KILLPRIV) != 0) {
		inode->attr.mode &= ~(uint32_t)S_ISUID;
		if ((inode->attr.mode & S_IXGRP) ||
		    (c->op->flags & FS_KILL_SETGID) ||
		    ((c->op->flags & FS_CHECK_GROUP) &&
		     c->op->caller_gid != inode->attr.gid)) {
			inode->attr.mode &= ~(uint32_t)S_ISGID;
		}
	}
	xattr_remove(inode, bytes_of_text(FS_CAPABILITY));
	return charge(c, inode);
}
