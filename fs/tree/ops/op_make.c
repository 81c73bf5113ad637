/* SPDX-License-Identifier: Apache-2.0 */
/* op_make.c - operations that make a name: init_root, create, mkdir, symlink,
 * mknod, link, set. */
#include <string.h>
#include <sys/stat.h>

#include "fs/tree/change.h"
#include "fs/tree/content/block.h"
#include "fs/tree/ops/condition.h"
#include "fs/tree/ops/program_marks.h"
#include "fs/tree/records/backlink.h"
#include "fs/tree/records/overhead.h"

int op_init_root(struct change *c)
{
	CLEANUP(inode_deinit) struct inode root = {};
	int rc = inode_get(c->r, FS_ROOT, &root);

	if (rc != -ESTALE) {
		return rc == 0 ? -EEXIST : rc;
	}
	counters_init(&c->counters);
	c->counters.usage.inodes_used = 1;
	if (c->at->level >= FS_LEVEL_CONDITIONS) {
		c->counters.counted_below = COUNTERS_ALL;
	}
	c->counters_read = true;
	c->counters_changed = true;
	inode_init(&root, FS_ROOT, S_IFDIR | (c->op->mode & MODE_BITS));
	root.attr.uid = c->op->uid;
	root.attr.gid = c->op->gid;
	root.attr.nlink = 2;
	root.parent = FS_ROOT;
	root.cookie = DENTRY_COOKIE_NONE;
	change_touch_new(c, &root);
	inode_put(c->b, &root);
	notification_add_attr(c, FS_ROOT);
	change_result(c, &root);
	/* There are no entries yet, so this completes the backfill. */
	return c->at->level >= FS_LEVEL_HISTORY ? backlink_backfill(c) : 0;
}

/* Get the directory of the operation. -EEXIST: the name exists already. */
static int get_free_name(struct change *c, struct inode *dir)
{
	struct dentry entry;
	int rc = change_dir(c, c->op->dir, c->op->name, dir);

	if (rc != 0) {
		return rc;
	}
	if (name_is_dots(c->op->name)) {
		return -EEXIST;
	}
	rc = dentry_get(c->r, c->op->dir, c->op->name, &entry);
	if (rc == -ENOENT) {
		return 0;
	}
	return rc == 0 ? -EEXIST : rc;
}

/* Make an inode of this type under the operation's name. */
static int make(struct change *c, struct inode *dir, uint32_t type,
		uint32_t rdev, struct bytes content)
{
	CLEANUP(inode_deinit) struct inode made = {};
	int rc = change_make(c, dir, type, &made);

	if (rc == 0) {
		made.attr.rdev = rdev;
		rc = change_charge(c, &made, content.size);
	}
	if (rc != 0) {
		return rc;
	}
	if (content.size > 0) {
		made.attr.size = content.size;
		memcpy(inode_content_resize(&made, content.size), content.data,
		       content.size);
	}
	change_link(c, dir, c->op->name, &made);
	change_result(c, &made);
	c->result->created = true;
	return 0;
}

/* CREATE for a file that exists. */
static int open_existing(struct change *c, uint64_t ino)
{
	CLEANUP(inode_deinit) struct inode file = {};
	int rc = inode_get(c->r, ino, &file);

	if (rc == 0 && (c->op->flags & FS_TRUNCATE) && inode_is_file(&file)) {
		rc = content_cut(c, &file, 0);
		if (rc == 0) {
			rc = op_xattr_drop_privileges(c, &file);
		}
		if (rc == 0) {
			change_touch_content(c, &file);
			inode_put(c->b, &file);
			notification_add_content(c, ino);
		}
	}
	if (rc == 0) {
		change_result(c, &file);
	}
	return rc == -ESTALE ? -EUCLEAN : rc;
}

int op_create(struct change *c)
{
	bool excl = (c->op->flags & FS_EXCL) != 0;
	CLEANUP(inode_deinit) struct inode dir = {};
	struct dentry entry;
	int rc = change_dir(c, c->op->dir, c->op->name, &dir);

	if (rc == 0 && name_is_dots(c->op->name)) {
		rc = excl ? -EEXIST : -EISDIR;
	}
	if (rc != 0) {
		return rc;
	}
	rc = dentry_get(c->r, c->op->dir, c->op->name, &entry);
	if (rc == -ENOENT) {
		rc = make(c, &dir, S_IFREG, 0, bytes_of(nullptr, 0));
	} else if (rc == 0 && excl) {
		rc = -EEXIST;
	} else if (rc == 0 && S_ISDIR(entry.type)) {
		rc = -EISDIR;
	} else if (rc == 0 && S_ISLNK(entry.type)) {
		rc = -ELOOP; /* a link has appeared since the lookup */
	} else if (rc == 0) {
		rc = open_existing(c, entry.ino);
	}
	return rc;
}

int op_mkdir(struct change *c)
{
	CLEANUP(inode_deinit) struct inode dir = {};
	int rc = get_free_name(c, &dir);

	if (rc == 0 && dir.attr.nlink >= LIMIT_LINKS) {
		rc = -EMLINK;
	}
	return rc != 0 ? rc : make(c, &dir, S_IFDIR, 0, bytes_of(nullptr, 0));
}

int op_symlink(struct change *c)
{
	struct bytes target = c->op->data;
	CLEANUP(inode_deinit) struct inode dir = {};
	int rc;

	if (target.size == 0) {
		return -ENOENT;
	}
	if (target.size > LIMIT_LINK_BYTES) {
		return -ENAMETOOLONG;
	}
	if (memchr(target.data, 0, target.size) != nullptr) {
		return -EINVAL;
	}
	rc = get_free_name(c, &dir);
	return rc != 0 ? rc : make(c, &dir, S_IFLNK, 0, target);
}

int op_mknod(struct change *c)
{
	uint32_t type = c->op->mode & S_IFMT;
	bool is_device = S_ISCHR(type) || S_ISBLK(type);
	CLEANUP(inode_deinit) struct inode dir = {};
	int rc;

	if (S_ISDIR(type)) {
		return -EPERM;
	}
	if (!is_device && !S_ISREG(type) && !S_ISFIFO(type) &&
	    !S_ISSOCK(type)) {
		return -EINVAL;
	}
	rc = get_free_name(c, &dir);
	return rc != 0 ? rc
		       : make(c, &dir, type, is_device ? c->op->rdev : 0,
			      bytes_of(nullptr, 0));
}

/* overhead.h, OV1. After an upgrade each new link advances the count, so only a
 * few links can be made before the limit holds. */
static int count_link(struct change *c, const struct inode *inode)
{
	int rc;

	if (c->at->level < FS_LEVEL_CONDITIONS) {
		return 0;
	}
	rc = op_count(c);
	if (rc == 0) {
		rc = change_require_room(c, inode,
					 (struct usage_part){.inodes = 1});
	}
	if (rc == 0) {
		overhead_add(c, inode, 1, 0);
	}
	return rc;
}

int op_link(struct change *c)
{
	CLEANUP(inode_deinit) struct inode dir = {};
	CLEANUP(inode_deinit) struct inode inode = {};
	int rc = inode_get(c->r, c->op->ino, &inode);

	if (rc == 0) {
		rc = get_free_name(c, &dir);
	}
	if (rc == 0 && (inode_is_dir(&inode) || inode.attr.is_registered)) {
		rc = -EPERM;
	}
	if (rc == 0 && inode.attr.nlink == 0) {
		rc = -ENOENT; /* an orphan never gets a name again */
	}
	if (rc == 0 && inode.attr.quota != dir.attr.quota) {
		rc = -EXDEV; /* all its names are in one quota (quota.h, QU1) */
	}
	if (rc == 0 && inode.attr.nlink >= LIMIT_LINKS) {
		rc = -EMLINK;
	}
	if (rc == 0) {
		rc = count_link(c, &inode);
	}
	if (rc == 0) {
		inode.attr.nlink++;
		change_touch(c, &inode);
		change_link(c, &dir, c->op->name, &inode);
		change_result(c, &inode);
	}
	return rc;
}

static int set_existing(struct change *c, const struct dentry *entry)
{
	CLEANUP(inode_deinit) struct inode file = {};
	int rc;

	if (S_ISDIR(entry->type)) {
		return -EISDIR;
	}
	if (!S_ISREG(entry->type)) {
		return S_ISLNK(entry->type) ? -ELOOP : -EINVAL;
	}
	rc = program_marks_get_writable(c, entry->ino, &file);
	if (rc == 0) {
		rc = content_write(c, &file, true, 0, c->op->data);
	}
	if (rc == 0) {
		rc = op_xattr_drop_privileges(c, &file);
	}
	if (rc == 0) {
		change_touch_content(c, &file);
		inode_put(c->b, &file);
		notification_add_content(c, entry->ino);
		change_result(c, &file);
	}
	return rc == -ESTALE ? -EUCLEAN : rc;
}

static int set_new(struct change *c, struct inode *dir)
{
	CLEANUP(inode_deinit) struct inode file = {};
	int rc = change_make(c, dir, S_IFREG, &file);

	if (rc == 0) {
		rc = content_write(c, &file, true, 0, c->op->data);
	}
	if (rc == 0) {
		change_link(c, dir, c->op->name, &file);
		change_result(c, &file);
		c->result->created = true;
	}
	return rc;
}

int op_set(struct change *c)
{
	CLEANUP(inode_deinit) struct inode dir = {};
	struct dentry entry;
	int rc = condition_check_name(c);

	if (rc == 0) {
		rc = change_dir(c, c->op->dir, c->op->name, &dir);
	}
	if (rc == 0 && name_is_dots(c->op->name)) {
		rc = -EISDIR;
	}
	if (rc != 0) {
		return rc;
	}
	rc = dentry_get(c->r, c->op->dir, c->op->name, &entry);
	if ((c->op->flags & FS_TRUNCATE) &&
	    (rc == -ENOENT || (rc == 0 && entry.ino != c->op->ino))) {
		rc = -ESTALE;
	} else if (rc == -ENOENT) {
		rc = set_new(c, &dir);
	} else if (rc == 0) {
		rc = set_existing(c, &entry);
	}
	return rc;
}
