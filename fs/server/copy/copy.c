/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/copy/copy.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

static bool merges(const struct copy *c)
{
	return c->name[0] != '\0';
}

/* c->path is absolute and not the root. Its last name is cut off. */
static int target_parent(struct copy *c, struct kv_reader *r)
{
	char *name = strrchr(c->path, '/') + 1;
	struct fs_attr parent = {0};
	int rc;

	if (strlen(name) > LIMIT_NAME_BYTES) {
		return -ENAMETOOLONG;
	}
	strcpy(c->name, name);
	name[0] = '\0';
	rc = fs_resolve(r, c->path, &parent);
	c->target = parent.ino;
	return rc;
}

static int find_target(struct copy *c, struct kv_reader *r)
{
	bool is_dir = S_ISDIR(c->step.mode);
	char *path = c->path;
	struct fs_attr attr;
	int rc;

	if (c->target != 0 || c->step.depth != 0 || c->step.name[0] != '/') {
		return -EINVAL;
	}
	snprintf(path, sizeof c->path, "%s", c->step.name);
	for (size_t i = strlen(path) - 1; i > 0 && path[i] == '/'; i--) {
		path[i] = '\0';
	}
	rc = fs_resolve(r, path, &attr);
	if (rc == 0 && S_ISDIR(attr.mode) != is_dir) {
		return is_dir ? -ENOTDIR : -EISDIR;
	}
	if (rc == 0 && is_dir) {
		c->target = attr.ino;
		return attr.size > LIMIT_REPLACE_NAMES ? -E2BIG : 0;
	}
	return rc == 0 || rc == -ENOENT ? target_parent(c, r) : rc;
}

/* REPLACE names an inode. After `mv app app.old` it would empty app.old. */
static int check_target(struct copy *c, struct kv_reader *r)
{
	struct fs_attr attr;
	int rc = fs_resolve(r, c->path, &attr);

	if (rc == -EIO || rc == -EUCLEAN) {
		return rc;
	}
	if (rc != 0 || attr.ino != c->target) {
		return -EBUSY;
	}
	c->old_count = attr.size;
	return 0;
}

int copy_take(struct copy *c, struct kv_reader *r, const struct copy_step *step)
{
	c->step = *step;
	if (step->kind == COPY_BEGIN) {
		c->phase = COPY_STAGING;
		return find_target(c, r);
	}
	c->phase = COPY_STEPPING;
	if (step->depth > LIMIT_REPLACE_DEPTH ||
	    (step->name != NULL && strlen(step->name) > LIMIT_NAME_BYTES)) {
		return -ENAMETOOLONG;
	}
	if (step->kind != COPY_MAKE) {
		if (step->depth >= c->made_count) {
			return -EINVAL;
		}
		return step->kind == COPY_COMMIT ? check_target(c, r) : 0;
	}
	/* In a merge the commit moves one name, however many are below it. */
	if (step->depth == 1 && !merges(c) &&
	    ++c->top_count > LIMIT_REPLACE_NAMES) {
		return -E2BIG;
	}
	return step->depth > 0 && step->depth <= c->made_count ? 0 : -EINVAL;
}

static void describe_make(const struct copy *c, struct fs_op *op)
{
	const struct copy_step *s = &c->step;

	op->dir = s->depth == 0 ? c->staging : c->made[s->depth - 1];
	op->name = bytes_of_text(s->depth == 0 ? c->name : s->name);
	op->data = s->data;
	op->ino = s->linked;
	op->rdev = s->rdev;
	op->kind = s->linked != 0     ? FS_OP_LINK
		   : S_ISDIR(s->mode) ? FS_OP_MKDIR
		   : S_ISLNK(s->mode) ? FS_OP_SYMLINK
		   : S_ISREG(s->mode) ? FS_OP_SET
				      : FS_OP_MKNOD;
}

static void describe_step(const struct copy *c, struct fs_op *op)
{
	const struct copy_step *s = &c->step;

	switch (s->kind) {
	case COPY_BEGIN:
	case COPY_MAKE:
		describe_make(c, op);
		break;
	case COPY_WRITE:
		op->kind = FS_OP_WRITE;
		op->offset = s->offset;
		op->data = s->data;
		break;
	case COPY_EXTEND:
		op->kind = FS_OP_SETATTR;
		op->valid = FS_SET_SIZE;
		op->size = s->offset;
		break;
	case COPY_RIGHTS:
		op->kind = FS_OP_SETATTR;
		op->valid = FS_SET_MODE | FS_SET_UID | FS_SET_GID;
		break;
	case COPY_XATTR:
		op->kind = FS_OP_SETXATTR;
		op->name = bytes_of_text(s->name);
		op->data = s->data;
		break;
	case COPY_COMMIT:
		*op = (struct fs_op){.kind = FS_OP_REPLACE,
				     .dir = c->target,
				     .staging_dir = c->staging};
		op->flags = merges(c)	     ? FS_MERGE
			    : c->sets_rights ? FS_RIGHTS
					     : 0;
		break;
	}
}

bool copy_next(const struct copy *c, struct fs_op *op)
{
	const struct copy_step *s = &c->step;

	*op = (struct fs_op){.ino = c->made[s->depth],
			     .mode = s->mode,
			     .uid = s->uid,
			     .gid = s->gid};
	if (c->phase == COPY_STAGING) {
		op->kind = FS_OP_STAGE;
	} else if (c->phase == COPY_STEPPING) {
		describe_step(c, op);
	} else if (c->phase == COPY_OWNING) {
		op->kind = FS_OP_SETATTR;
		op->valid = FS_SET_MODE | FS_SET_GID;
	}
	return c->phase != COPY_IDLE;
}

void copy_applied(struct copy *c, const struct fs_attr *attr)
{
	const struct copy_step *s = &c->step;
	bool may_inherit = c->phase == COPY_STEPPING && s->linked == 0;

	if (c->phase == COPY_STAGING) {
		c->staging = attr->ino;
		if (merges(c)) {
			c->phase = COPY_STEPPING;
			return;
		}
	}
	c->phase = COPY_IDLE;
	c->is_committed = s->kind == COPY_COMMIT;
	if (s->kind != COPY_BEGIN && s->kind != COPY_MAKE) {
		return;
	}
	c->made[s->depth] = attr->ino;
	c->made_count = s->depth + 1;
	/* Undo what it has inherited from a set-group-ID directory. */
	if (may_inherit && (attr->gid != s->gid || attr->mode != s->mode)) {
		c->phase = COPY_OWNING;
	}
}
