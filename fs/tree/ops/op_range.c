/* SPDX-License-Identifier: Apache-2.0 */
/* op_range.c - operations on a range of a file: allocate, zero, punch, copy.
 *
 * Allocation checks the limits and extends the file by a hole. It reserves
 * nothing: every write needs new space in the log and in the database, so
 * stored zeros would not keep a later write from failing on a full disk. */
#include "fs/tree/content/block.h"
#include "fs/tree/content/hole.h"

/* -EFBIG, -ENOSPC: writing the whole range now would exceed a limit. */
static int check_space(struct change *c, const struct inode *inode,
		       uint64_t end)
{
	uint64_t more = 0;
	int rc = change_counters(c);

	if (rc == 0) {
		rc = hole_measure(c->r, inode, c->op->offset, end, &more);
	}
	if (rc != 0 || more == 0) {
		return rc;
	}
	if (inode->stored + more > c->counters.file_bytes_max) {
		return -EFBIG;
	}
	return change_require_room(c, inode,
				   (struct usage_part){.bytes = more});
}

static int change_range(struct change *c, struct inode *inode)
{
	const struct fs_op *op = c->op;
	uint64_t end = op->offset + op->length;
	bool allocates = op->kind != FS_OP_PUNCH;
	bool zeroes = op->kind != FS_OP_ALLOCATE;
	bool grows = allocates && (op->flags & FS_KEEP_SIZE) == 0 &&
		     end > inode->attr.size;
	int rc;

	if (op->length == 0) {
		return -EINVAL;
	}
	if (end > INT64_MAX) {
		return -EFBIG;
	}
	rc = allocates ? check_space(c, inode, end) : 0;
	if (rc == 0 && grows) {
		rc = content_cut(c, inode, end);
	}
	if (rc == 0 && zeroes) {
		rc = hole_punch(c, inode, op->offset, end);
	}
	return rc == 0 && (grows || zeroes) ? op_write_finish(c, inode) : rc;
}

int op_range(struct change *c)
{
	struct inode inode = {0};
	int rc = inode_get_file(c->r, c->op->ino, &inode);

	if (rc == 0) {
		rc = change_range(c, &inode);
	}
	if (rc == 0) {
		change_result(c, &inode);
	}
	inode_deinit(&inode);
	return rc;
}

size_t op_copy_bytes_max(const struct fs_op *op)
{
	return op->length < LIMIT_WRITE_BYTES ? op->length : LIMIT_WRITE_BYTES;
}

int op_copy(struct change *c)
{
	const struct fs_op *op = c->op;
	struct buffer data = {0};
	int rc = fs_read(c->r, op->source, op->source_offset,
			 op_copy_bytes_max(op), &data, NULL);

	if (rc == 0) {
		rc = op_write_data(c, buffer_bytes(&data));
	}
	buffer_deinit(&data);
	return rc;
}
