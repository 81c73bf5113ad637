/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/ops/patch.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

#include "fs/tree/content/block.h"
#include "fs/tree/content/chunk.h"
#include "fs/tree/ops/program_marks.h"

static size_t mask_bytes(size_t size)
{
	return (size + 7) / 8;
}

static bool is_set(const uint8_t *mask, size_t pos)
{
	return (mask[pos / 8] >> pos % 8 & 1) != 0;
}

void fs_patch_begin(struct buffer *data, size_t size)
{
	CHECK(size > 0 && size <= FS_PATCH_BYTES_MAX);
	buffer_reset(data);
	memset(buffer_reserve(data, mask_bytes(size)), 0, mask_bytes(size));
	buffer_grow(data, mask_bytes(size));
}

size_t fs_patch_add(struct buffer *data, size_t pos, struct bytes now,
		    const uint8_t *before)
{
	uint8_t *values = buffer_reserve(data, now.size);
	size_t count = 0;

	for (size_t i = 0; i < now.size; i++, pos++) {
		if (before == nullptr || before[i] != now.data[i]) {
			data->data[pos / 8] |= (uint8_t)(1U << pos % 8);
			values[count++] = now.data[i];
		}
	}
	buffer_grow(data, count);
	return count;
}

/* This is FNV-1a with another start. */
static uint64_t add_to_digest(uint64_t digest, uint8_t byte)
{
	return (digest ^ (256U + byte)) * UINT64_C(0x100000001b3);
}

uint64_t fs_patch_digest(uint64_t digest, struct bytes now,
			 const uint8_t *before)
{
	for (size_t i = 0; i < now.size; i++) {
		if (before[i] != now.data[i]) {
			digest = add_to_digest(digest, before[i]);
		}
	}
	return digest;
}

/* --- Applying ------------------------------------------------------------- */

static bool is_well_formed(const struct fs_op *op)
{
	size_t count = 0;

	if (op->length > FS_PATCH_BYTES_MAX ||
	    op->data.size < mask_bytes(op->length)) {
		return false;
	}
	for (size_t pos = 0; pos < op->length; pos++) {
		count += is_set(op->data.data, pos) ? 1 : 0;
	}
	return op->data.size == mask_bytes(op->length) + count;
}

/* The part of the range that a patch writes: from the first byte that it changes in
 * the file to the last. */
struct extent {
	size_t pos;
	size_t size;
};

static struct extent extent_in(const struct fs_op *op, const struct inode *file)
{
	size_t end = MIN(op->length,
			 file->attr.size - MIN(op->offset, file->attr.size));
	size_t pos = 0;

	while (end > 0 && !is_set(op->data.data, end - 1)) {
		end--;
	}
	while (pos < end && !is_set(op->data.data, pos)) {
		pos++;
	}
	return (struct extent){pos, end - pos};
}

/* Return the digest of the bytes that were replaced. */
static uint64_t overlay(const struct fs_op *op, struct extent extent,
			uint8_t *content)
{
	uint64_t digest = 0;
	const uint8_t *value = op->data.data + mask_bytes(op->length);

	for (size_t i = 0; i < extent.size; i++) {
		if (is_set(op->data.data, extent.pos + i)) {
			digest = add_to_digest(digest, content[i]);
			content[i] = *value++;
		}
	}
	return digest;
}

static int require_digest(const struct change *c, uint64_t digest)
{
	return c->at->level < FS_LEVEL_UNDO || c->op->if_digest == 0 ||
			       c->op->if_digest == digest
		       ? 0
		       : -FS_PATCH_OVERLAPS;
}

static int patch(struct change *c, struct inode *inode)
{
	struct extent extent = extent_in(c->op, inode);
	uint64_t offset = c->op->offset + extent.pos;
	CLEANUP(buffer_deinit) struct buffer content = {};
	int rc;

	if (extent.size == 0) {
		return require_digest(c, 0);
	}
	rc = content_read(c->r, inode, offset, extent.size, &content);
	if (rc == 0) {
		rc = require_digest(c, overlay(c->op, extent, content.data));
	}
	return rc != 0 ? rc
		       : content_write(c, inode, false, offset,
				       buffer_bytes(&content));
}

bool op_patch_fills_no_hole(struct kv_reader *r, const struct fs_op *op)
{
	CLEANUP(inode_deinit) struct inode file = {};
	uint64_t more = 0;
	int rc = is_well_formed(op) ? inode_get_file(r, op->ino, &file)
				    : -EINVAL;
	struct extent extent =
		rc == 0 ? extent_in(op, &file) : (struct extent){};

	if (extent.size > 0) {
		rc = content_measure_write(r, &file, op->offset + extent.pos,
					   extent.size, &more);
	}
	return rc == 0 && more == 0;
}

int op_patch(struct change *c)
{
	CLEANUP(inode_deinit) struct inode inode = {};
	int rc = is_well_formed(c->op)
			 ? program_marks_get_writable(c, c->op->ino, &inode)
			 : -EINVAL;

	if (rc == 0) {
		rc = change_require_version(c, &inode);
	}
	if (rc == 0) {
		rc = patch(c, &inode);
	}
	if (rc == 0) {
		rc = op_write_finish(c, &inode);
	}
	if (rc == 0) {
		notification_add_store(c, inode.attr.ino);
		c->result->written = c->op->length;
		change_result(c, &inode);
	}
	return rc;
}
