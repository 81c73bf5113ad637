/* SPDX-License-Identifier: Apache-2.0 */
/* op_quota.c - sets the limits of a directory (fs/tree/records/quota.h). */
#include "fs/tree/change.h"

/* Set *max unless it is to be kept. False: it is outside its bounds. */
static bool take(uint64_t wanted, uint64_t min, uint64_t *max)
{
	if (wanted != FS_QUOTA_KEEP) {
		*max = wanted;
	}
	return *max == 0 || (*max >= min && *max <= LIMIT_QUOTA_MAX);
}

int op_quota_take(const struct fs_op *op, struct inode *dir)
{
	return take(op->limits.bytes, LIMIT_QUOTA_BYTES_MIN,
		    &dir->quota_max.bytes) &&
			       take(op->limits.inodes, 1,
				    &dir->quota_max.inodes)
		       ? 0
		       : -EINVAL;
}

static int begin(struct change *c, struct inode *dir)
{
	int rc = change_counters(c);

	if (rc != 0 || dir->attr.ino == FS_ROOT) {
		return rc != 0 ? rc : -EINVAL;
	}
	if (dir->attr.quota != 0) {
		return -EXDEV;
	}
	if (dir->attr.size > 0) {
		return -ENOTEMPTY;
	}
	quota_begin(c, dir);
	return 0;
}

static int set(struct change *c, struct inode *dir)
{
	struct usage_part old = dir->quota_max;
	int rc = op_quota_take(c->op, dir);

	if (rc != 0) {
		return rc;
	}
	if (!dir->attr.is_quota_top) {
		rc = begin(c, dir);
	} else if (old.bytes == dir->quota_max.bytes &&
		   old.inodes == dir->quota_max.inodes) {
		return 0;
	} else if (c->op->flags & FS_EXCL) {
		rc = -EPERM;
	}
	if (rc == 0) {
		quota_set_top(c, dir);
		change_touch(c, dir);
		inode_put(c->b, dir);
		notification_add_attr(c, dir->attr.ino);
	}
	return rc;
}

int op_quota(struct change *c)
{
	CLEANUP(inode_deinit) struct inode dir = {};
	int rc = change_dir(c, c->op->ino, bytes_of("", 0), &dir);

	if (rc == 0) {
		rc = set(c, &dir);
	}
	if (rc == 0) {
		change_result(c, &dir);
	}
	return rc;
}
