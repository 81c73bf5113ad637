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

static void set_target(struct copy *c, const struct fs_attr *dir)
{
	c->target = dir->ino;
	c->quota = dir->quota;
	c->is_quota_top = dir->is_quota_top;
}

/* c->path is absolute and not the root. Its last name is cut off. */
static int target_parent(struct copy *c, struct kv_reader *r)
{
	char *name = strrchr(c->path, '/') + 1;
	struct fs_attr parent = {};
	int rc;

	if (strlen(name) > LIMIT_NAME_BYTES) {
		return -ENAMETOOLONG;
	}
	strcpy(c->name, name);
	name[0] = '\0';
	rc = fs_resolve(r, c->path, &parent);
	set_target(c, &parent);
	return rc;
}

static int find_target(struct copy *c, struct kv_reader *r)
{
	bool is_dir = S_ISDIR(c->begin.mode);
	char *path = c->path;
	struct fs_attr attr;
	int rc;

	if (c->target != 0 || c->begin.depth != 0 || c->begin.name[0] != '/') {
		return -EINVAL;
	}
	snprintf(path, sizeof c->path, "%s", c->begin.name);
	for (size_t i = strlen(path) - 1; i > 0 && path[i] == '/'; i--) {
		path[i] = '\0';
	}
	rc = fs_resolve(r, path, &attr);
	if (rc == 0 && S_ISDIR(attr.mode) != is_dir) {
		return is_dir ? -ENOTDIR : -EISDIR;
	}
	if (rc == 0 && is_dir) {
		set_target(c, &attr);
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

static int check_step(struct copy *c, const struct copy_step *step)
{
	if (step->depth > LIMIT_REPLACE_DEPTH ||
	    (step->name != nullptr && strlen(step->name) > LIMIT_NAME_BYTES)) {
		return -ENAMETOOLONG;
	}
	if (step->kind != COPY_MAKE) {
		return step->depth < c->made_count ? 0 : -EINVAL;
	}
	/* In a merge the commit moves one name, however many are below it. */
	if (step->depth == 1 && ++c->top_count > LIMIT_REPLACE_NAMES &&
	    !merges(c)) {
		return -E2BIG;
	}
	return step->depth > 0 && step->depth <= c->made_count ? 0 : -EINVAL;
}

/* Old content comes back even if it was above its limits. Return whether the step is
 * left to the commit, so that a copy that fails changes no limit. */
static bool take_limits(struct copy *c, const struct copy_step *step)
{
	c->queue.allowance = FS_ALLOWANCE_ANY;
	if (step->depth > 0 || merges(c) || !c->is_quota_top) {
		return false;
	}
	c->sets_limits = true;
	c->limits = step->limits;
	return true;
}

void copy_deinit(struct copy *c)
{
	step_queue_deinit(&c->queue);
}

int copy_take(struct copy *c, struct kv_reader *r, const struct copy_step *step)
{
	int rc;

	if (step->kind == COPY_BEGIN) {
		c->begin = *step;
		return find_target(c, r);
	}
	rc = check_step(c, step);
	if (rc != 0 || step->kind == COPY_COMMIT) {
		return rc != 0 ? rc : check_target(c, r);
	}
	if (step->kind == COPY_MAKE) {
		c->made_count = step->depth + 1;
	}
	if (step->kind != COPY_LIMITS || !take_limits(c, step)) {
		step_queue_add(&c->queue, step);
	}
	return 0;
}

struct fs_op copy_stage_op(const struct copy *c)
{
	return (struct fs_op){.kind = FS_OP_STAGE,
			      .flags = c->quota != 0 ? FS_QUOTA : 0,
			      .dir = c->quota != 0 ? c->target : 0,
			      .allowance = c->queue.allowance,
			      .mode = c->begin.mode,
			      .uid = c->begin.uid,
			      .gid = c->begin.gid};
}

void copy_staged(struct copy *c, uint64_t staging)
{
	struct copy_step top = c->begin;

	c->staging = staging;
	c->made_count = 1;
	step_queue_begin(&c->queue, staging);
	if (merges(c)) {
		top.kind = COPY_MAKE;
		top.name = c->name;
		step_queue_add(&c->queue, &top);
	}
}

struct fs_op copy_commit_op(const struct copy *c)
{
	uint32_t flags = merges(c) ? FS_MERGE : c->sets_rights ? FS_RIGHTS : 0;

	CHECK(step_queue_count(&c->queue) == 0);
	return (struct fs_op){.kind = FS_OP_REPLACE,
			      .dir = c->target,
			      .staging_dir = c->staging,
			      .flags = flags | (c->sets_limits ? FS_QUOTA : 0),
			      .limits = c->limits};
}
