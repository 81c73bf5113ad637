/* SPDX-License-Identifier: Apache-2.0 */
/* op_write.c - operations on an inode that exists: write, setattr. */
#include <sys/stat.h>

#include "fs/tree/change.h"
#include "fs/tree/content/block.h"
#include "fs/tree/history/history.h"
#include "fs/tree/ops/condition.h"
#include "fs/tree/ops/program_marks.h"

/* lineage: nullptr after a rewrite. */
static int finish(struct change *c, struct inode *inode,
		  const struct lineage *lineage)
{
	int rc = op_xattr_drop_privileges(c, inode);

	if (rc != 0) {
		return rc;
	}
	change_touch_content(c, inode);
	inode->is_unfinished = (c->op->flags & FS_UNFINISHED) != 0;
	if (lineage != nullptr) {
		inode->lineage = *lineage;
	}
	inode_put(c->b, inode);
	notification_add_content(c, inode->attr.ino);
	return 0;
}

int op_write_finish(struct change *c, struct inode *inode)
{
	return finish(c, inode, nullptr);
}

int op_write_finish_with(struct change *c, struct inode *inode,
			 const struct lineage *lineage)
{
	return finish(c, inode,
		      c->at->level >= FS_LEVEL_EMPTYING ? lineage : nullptr);
}

static int finish_write(struct change *c, struct inode *inode,
			uint64_t old_size, uint64_t offset, size_t size)
{
	struct lineage lineage = inode->lineage;
	bool is_in_place = offset < old_size;

	/* An empty file has no earlier bytes to keep track of. */
	if (old_size == 0 || (is_in_place && c->at->level < FS_LEVEL_UNDO)) {
		return op_write_finish(c, inode);
	}
	if (c->op->flags & FS_APPEND) {
		lineage.write_count = 0;
	} else if (!is_in_place) {
		lineage_extend(&lineage, old_size, inode->attr.size);
	}
	if (is_in_place || lineage.write_count > 0) {
		lineage_list_write(&lineage, inode->attr.version,
				   (struct lineage_write){c->at->index, offset,
							  offset + size},
				   is_in_place);
	}
	return op_write_finish_with(c, inode, &lineage);
}

static int check_end(const struct fs_op *op, const struct inode *inode)
{
	bool cut = (op->flags & FS_TRUNCATE) != 0;

	if ((op->flags & FS_AT_SIZE) &&
	    op->size != (cut ? 0 : inode->attr.size)) {
		return -ECANCELED;
	}
	return (op->flags & FS_YIELDS) && inode->is_unfinished && !cut ? -EBUSY
								       : 0;
}

int fs_tail(struct kv_reader *r, uint64_t ino, struct fs_tail *tail)
{
	CLEANUP(inode_deinit) struct inode file = {};
	const struct lineage *l = &file.lineage;
	int rc = inode_get_file(r, ino, &file);

	*tail = (struct fs_tail){
		.size = file.attr.size,
		.version = file.attr.version,
		.is_appended = l->extended_after < file.attr.version &&
			       (l->run_count == 0 ||
				l->runs[l->run_count - 1].to < file.attr.size),
		.is_unfinished = file.is_unfinished};
	return rc;
}

int op_write_data(struct change *c, struct bytes data)
{
	const struct fs_op *op = c->op;
	bool cut = (op->flags & FS_TRUNCATE) != 0;
	uint64_t offset = op->offset;
	uint64_t old_size = 0;
	CLEANUP(inode_deinit) struct inode inode = {};
	int rc = program_marks_get_writable(c, op->ino, &inode);

	if (rc == 0) {
		rc = check_end(op, &inode);
	}
	if (rc == 0) {
		old_size = cut ? 0 : inode.attr.size;
		if (op->flags & FS_APPEND) {
			offset = old_size;
		}
		rc = content_write(c, &inode, cut, offset, data);
	}
	if (rc == 0 && (cut || data.size > 0)) {
		rc = finish_write(c, &inode, old_size, offset, data.size);
	}
	if (rc == 0) {
		c->result->written = data.size;
		c->result->offset = offset;
		change_result(c, &inode);
	}
	return rc;
}

int op_write(struct change *c)
{
	int rc = condition_check_inode(c);

	return rc != 0 ? rc : op_write_data(c, c->op->data);
}

static void set_plain(struct change *c, struct inode *inode)
{
	const struct fs_op *op = c->op;
	struct fs_attr *attr = &inode->attr;

	if (op->valid & FS_SET_MODE) {
		attr->mode = (attr->mode & S_IFMT) | (op->mode & MODE_BITS);
	}
	if (op->valid & FS_SET_UID) {
		attr->uid = op->uid;
	}
	if (op->valid & FS_SET_GID) {
		attr->gid = op->gid;
	}
	if (op->valid & FS_SET_ATIME_NOW) {
		attr->atime_ns = change_now(c);
	} else if (op->valid & FS_SET_ATIME) {
		attr->atime_ns = op->atime_ns;
	}
	if (op->valid & FS_SET_MTIME_NOW) {
		attr->mtime_ns = change_now(c);
	} else if (op->valid & FS_SET_MTIME) {
		attr->mtime_ns = op->mtime_ns;
	}
	change_touch(c, inode);
}

/* A file that was or is empty has no earlier bytes to keep track of. */
static void touch_resized(struct change *c, struct inode *file,
			  uint64_t old_size)
{
	struct lineage lineage = file->lineage;

	lineage_list_resize(&lineage, file->attr.version, c->at->index,
			    file->attr.size);
	change_touch_content(c, file);
	if (c->at->level >= FS_LEVEL_UNDO && old_size > 0 &&
	    file->attr.size > 0) {
		file->lineage = lineage;
	}
}

int op_setattr(struct change *c)
{
	const struct fs_op *op = c->op;
	bool sizes = (op->valid & FS_SET_SIZE) != 0;
	CLEANUP(inode_deinit) struct inode inode = {};
	int rc = sizes ? program_marks_get_writable(c, op->ino, &inode)
		       : inode_get(c->r, op->ino, &inode);
	uint64_t old_size = inode.attr.size;

	if (rc == 0) {
		rc = change_require_version(c, &inode);
	}
	if (rc == 0) {
		rc = change_require_owner(c, &inode);
	}
	if (rc == 0 && sizes) {
		rc = content_cut(c, &inode, op->size);
	}
	if (rc == 0 && !inode_is_dir(&inode) &&
	    (op->valid & (FS_SET_SIZE | FS_SET_UID | FS_SET_GID))) {
		rc = op_xattr_drop_privileges(c, &inode);
	}
	if (rc == 0 && (op->flags & FS_AT_SIZE) && inode.is_unfinished &&
	    op->size == inode.attr.size) {
		inode.is_unfinished = false;
		inode_put(c->b, &inode);
	}
	if (rc != 0) {
		return rc;
	}
	if (op->valid != 0) {
		if (sizes) {
			touch_resized(c, &inode, old_size);
			notification_add_content(c, op->ino);
		} else {
			notification_add_attr(c, op->ino);
		}
		set_plain(c, &inode);
		inode_put(c->b, &inode);
	}
	if (op->valid &
	    (inode_is_dir(&inode) ? FS_SET_MODE | FS_SET_UID | FS_SET_GID
				  : FS_SET_UID)) {
		history_note_rights(c, op->ino);
	}
	change_result(c, &inode);
	return 0;
}
