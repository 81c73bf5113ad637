/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/ops/redundant.h"

#include <sys/stat.h>

#include "fs/tree/change.h"
#include "fs/tree/records/acl.h"
#include "fs/tree/records/xattr.h"

enum { OWNERS = FS_SET_UID | FS_SET_GID, RIGHTS = FS_SET_MODE | OWNERS };

bool fs_op_sets_only_rights(const struct fs_op *op)
{
	if (op->kind == FS_OP_SETATTR) {
		return op->valid != 0 && (op->valid & RIGHTS) == op->valid;
	}
	return (op->kind == FS_OP_SETXATTR || op->kind == FS_OP_REMOVEXATTR) &&
	       xattr_is_acl(op->name);
}

/* Even a chown to the same owner takes these away (op_xattr_drop_privileges()). */
static bool may_have_privileges(struct kv_reader *r, const struct fs_attr *attr)
{
	return !S_ISDIR(attr->mode) &&
	       ((attr->mode & (S_ISUID | S_ISGID)) != 0 ||
		fs_getxattr(r, attr->ino, bytes_of_text(FS_CAPABILITY),
			    nullptr) != -ENODATA);
}

static bool keeps_attributes(struct kv_reader *r, const struct fs_op *op,
			     const struct fs_attr *attr)
{
	return (!(op->valid & FS_SET_MODE) ||
		(op->mode & MODE_BITS) == (attr->mode & MODE_BITS)) &&
	       (!(op->valid & FS_SET_UID) || op->uid == attr->uid) &&
	       (!(op->valid & FS_SET_GID) || op->gid == attr->gid) &&
	       (!(op->valid & OWNERS) || !may_have_privileges(r, attr));
}

/* An access ACL that says no more than a mode is stored as that mode. */
static bool repeats_mode(const struct fs_op *op, const struct fs_attr *attr)
{
	return xattr_is(op->name, FS_ACL_ACCESS) &&
	       xattr_refusal(attr->mode, (struct xattr){op->name, op->data}) ==
		       0 &&
	       !acl_is_extended(op->data) &&
	       acl_mode(op->data) == (attr->mode & ACCESSPERMS);
}

static bool keeps_acl(struct kv_reader *r, const struct fs_op *op,
		      const struct fs_attr *attr)
{
	struct buffer old = {};
	int rc = fs_getxattr(r, op->ino, op->name, &old);
	bool is_equal = rc == 0 && bytes_equal(buffer_bytes(&old), op->data);

	buffer_deinit(&old);
	if (op->kind == FS_OP_REMOVEXATTR) {
		return rc == -ENODATA;
	}
	if ((op->flags & FS_KILLPRIV) && (attr->mode & S_ISGID)) {
		return false;
	}
	return is_equal || (rc == -ENODATA && repeats_mode(op, attr));
}

bool fs_op_is_redundant(struct kv_reader *r, const struct fs_op *op,
			struct fs_attr *attr)
{
	bool has_condition = op->version != 0 ||
			     (op->flags & (FS_EXCL | FS_MUST_EXIST)) != 0;

	if (!fs_op_sets_only_rights(op) || has_condition ||
	    fs_getattr(r, op->ino, attr) != 0) {
		return false;
	}
	return op->kind == FS_OP_SETATTR ? keeps_attributes(r, op, attr)
					 : keeps_acl(r, op, attr);
}
