/* SPDX-License-Identifier: Apache-2.0 */
/* op_range.c - operations on a range of a file: allocate, zero, punch, copy.
 *
 * Allocation checks the limits and extends the file by a hole. With FS_RESERVE it also
 * stores zeros in the holes. They count against the limits like any other bytes, so no
 * limit refuses a later write there. They take no space in the log, and little in the
 * database, which compresses them. So they reserve nothing on the disks.
 *
 * Every node must still write them, which takes as long as writing other data. That is
 * why an entry stores at most LIMIT_WRITE_BYTES. Nothing can be stored beyond the end of a file. */
#include <string.h>
#include <sys/param.h>

#include "fs/tree/content/block.h"
#include "fs/tree/content/chunk.h"
#include "fs/tree/content/hole.h"
#include "fs/tree/ops/program_marks.h"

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

/* Move *from to where the first part that must be stored begins; to `to` or beyond if
 * there is none. */
static int find_part(struct change *c, const struct inode *inode,
		     uint64_t *from, uint64_t to)
{
	bool zeroes = c->op->kind == FS_OP_ZERO;
	uint64_t hole_bytes;
	int rc = hole_measure(c->r, inode, *from, to, &hole_bytes);

	if (rc != 0) {
		return rc;
	}
	if (hole_bytes <= FS_RESERVE_BYTES_MAX ||
	    c->at->level >= FS_LEVEL_UNDO) {
		return zeroes ? 0 : hole_skip_stored(c->r, inode, from);
	}
	rc = zeroes ? fs_seek(c->r, inode->attr.ino, FS_SEEK_DATA, from)
		    : -ENXIO;
	if (rc == -ENXIO) {
		*from = to;
		return 0;
	}
	return rc;
}

/* Write zeros to a part, or for ALLOCATE what it reads as now. */
static int store_part(struct change *c, struct inode *inode, uint64_t from,
		      size_t size)
{
	CLEANUP(buffer_deinit) struct buffer content = {};
	int rc = 0;

	if (c->op->kind == FS_OP_ALLOCATE && from < inode->attr.size) {
		rc = content_read(c->r, inode, from,
				  MIN(size, inode->attr.size - from), &content);
	}
	if (rc == 0) {
		size_t rest = size - content.size;

		memset(buffer_reserve(&content, rest), 0, rest);
		buffer_grow(&content, rest);
		rc = content_write(c, inode, false, from,
				   buffer_bytes(&content));
	}
	return rc;
}

/* Store the next part of the range, which ends at `to` or with the file. */
static int reserve(struct change *c, struct inode *inode, uint64_t to,
		   bool *has_stored)
{
	uint64_t from = c->op->offset;
	uint64_t part_end;
	int rc = from < to ? find_part(c, inode, &from, to) : 0;

	c->result->written = c->op->length;
	if (rc != 0 || from >= to) {
		return rc;
	}
	part_end = MIN(to, from - from % LIMIT_BLOCK_BYTES + LIMIT_WRITE_BYTES);
	if (part_end < to) {
		c->result->written = part_end - c->op->offset;
	}
	*has_stored = true;
	return store_part(c, inode, from, part_end - from);
}

/* The content is the same, so no condition on its version fails. The privileges end all the same,
 * because the kernel may not know those that another node has given. */
static int finish_unchanged(struct change *c, struct inode *inode,
			    bool has_stored)
{
	bool kills_setgid = (c->op->flags & FS_KILL_SETGID) != 0;
	uint32_t mode = inode->attr.mode;
	int rc = kills_setgid || c->at->level >= FS_LEVEL_UNDO
			 ? op_xattr_drop_privileges(c, inode)
			 : 0;
	bool has_dropped = kills_setgid || inode->attr.mode != mode ||
			   inode->xattrs_changed;

	if (rc == 0 && has_dropped) {
		change_touch(c, inode);
	}
	if (rc == 0 && (has_stored || has_dropped)) {
		inode_put(c->b, inode);
		notification_add_attr(c, c->op->ino);
	}
	return rc;
}

static int change_range(struct change *c, struct inode *inode)
{
	const struct fs_op *op = c->op;
	uint64_t end = op->offset + op->length;
	bool allocates = op->kind != FS_OP_PUNCH;
	bool zeroes = op->kind != FS_OP_ALLOCATE;
	bool reserves = (op->flags & FS_RESERVE) != 0;
	bool grows = allocates && (op->flags & FS_KEEP_SIZE) == 0 &&
		     end > inode->attr.size;
	bool has_stored = false;
	int rc;

	if (op->length == 0) {
		return -EINVAL;
	}
	if (end > INT64_MAX) {
		return -EFBIG;
	}
	if (reserves && !grows && end > inode->attr.size &&
	    c->at->level >= FS_LEVEL_UNDO) {
		return -EOPNOTSUPP;
	}
	rc = allocates ? check_space(c, inode, end) : 0;
	if (rc == 0 && reserves) {
		rc = reserve(c, inode, grows ? end : MIN(end, inode->attr.size),
			     &has_stored);
	}
	if (rc == 0 && grows) {
		rc = content_cut(c, inode, end);
	}
	if (rc == 0 && zeroes && !reserves) {
		rc = hole_punch(c, inode, op->offset, end);
	}
	if (rc == 0 && (grows || zeroes)) {
		return op_write_finish(c, inode);
	}
	return rc != 0 ? rc : finish_unchanged(c, inode, has_stored);
}

int op_range(struct change *c)
{
	CLEANUP(inode_deinit) struct inode inode = {};
	int rc = program_marks_get_writable(c, c->op->ino, &inode);

	if (rc == 0) {
		rc = change_range(c, &inode);
	}
	if (rc == 0) {
		change_result(c, &inode);
	}
	return rc;
}

size_t op_copy_bytes_max(const struct fs_op *op)
{
	return op->length < LIMIT_WRITE_BYTES ? op->length : LIMIT_WRITE_BYTES;
}

int op_copy(struct change *c)
{
	const struct fs_op *op = c->op;
	CLEANUP(buffer_deinit) struct buffer data = {};
	CLEANUP(inode_deinit) struct inode source = {};
	int rc = op->version != 0 ? inode_get_file(c->r, op->source, &source)
				  : 0;
	bool is_replaced = op->version < source.lineage.gone_below;

	if (rc == 0 && is_replaced && op->source_offset == 0 &&
	    source.attr.size > op->length) {
		rc = -ECANCELED;
	}
	if (rc == 0 && !(is_replaced && op->source_offset > 0)) {
		rc = fs_read(c->r, op->source, op->source_offset,
			     op_copy_bytes_max(op), &data, nullptr);
	}
	return rc != 0 ? rc : op_write_data(c, buffer_bytes(&data));
}
