/* SPDX-License-Identifier: Apache-2.0 */
/* edits.c - the list of an FS_OP_EDIT, little-endian:
 *
 *   a directory                    its rights             each of its edits
 *    0  8  inode                    0  4  mode             0  4  item
 *    8  8  staging directory        4  4  uid              4  1  size of the name
 *   16  4  number of edits          8  4  gid              5  -  name
 *   20  2  size of its rights,     12  8  limit of bytes
 *          or 0                    20  8  limit of inodes
 *                                  28  -  attributes
 *
 * A retired name is the number of the directory in decimal, a colon, and the old name. */
#include "fs/tree/ops/edits.h"

#include <inttypes.h>
#include <stdckdint.h>
#include <stdio.h>
#include <string.h>

#include "fs/tree/change.h"
#include "fs/tree/ops/staging.h"
#include "fs/tree/records/xattr.h"

void fs_edits_add_directory(struct buffer *list,
			    const struct fs_edited_directory *d)
{
	uint8_t head[FS_EDITS_DIRECTORY_BYTES], rights[FS_EDITS_RIGHTS_BYTES];

	put_le64(head, d->ino);
	put_le64(head + 8, d->staging);
	put_le32(head + 16, d->name_count);
	put_le16(head + 20, d->has_rights
				    ? (uint16_t)(sizeof rights + d->xattrs.size)
				    : 0);
	buffer_append(list, head, sizeof head);
	if (d->has_rights) {
		put_le32(rights, d->mode);
		put_le32(rights + 4, d->uid);
		put_le32(rights + 8, d->gid);
		put_le64(rights + 12, d->limits.bytes);
		put_le64(rights + 20, d->limits.inodes);
		buffer_append(list, rights, sizeof rights);
		buffer_append_bytes(list, d->xattrs);
	}
}

void fs_edits_add(struct buffer *list, struct fs_edit edit)
{
	uint8_t head[FS_EDITS_NAME_BYTES];

	CHECK(edit.name.size <= LIMIT_NAME_BYTES);
	put_le32(head, edit.item);
	head[4] = (uint8_t)edit.name.size;
	buffer_append(list, head, sizeof head);
	buffer_append_bytes(list, edit.name);
}

/* Return the next bytes of the list, or nullptr if it is shorter. */
static const uint8_t *take(struct bytes *list, size_t size)
{
	const uint8_t *taken = list->data;

	if (list->size < size) {
		return nullptr;
	}
	*list = bytes_of(taken + size, list->size - size);
	return taken;
}

bool fs_edits_take_directory(struct bytes *list, struct fs_edited_directory *d)
{
	const uint8_t *head = take(list, FS_EDITS_DIRECTORY_BYTES), *rights;
	size_t size;

	if (head == nullptr) {
		return false;
	}
	size = get_le16(head + 20);
	*d = (struct fs_edited_directory){.ino = get_le64(head),
					  .staging = get_le64(head + 8),
					  .name_count = get_le32(head + 16),
					  .has_rights = size > 0};
	if (size == 0) {
		return true;
	}
	rights = take(list, size);
	if (rights == nullptr || size < FS_EDITS_RIGHTS_BYTES) {
		return false;
	}
	d->mode = get_le32(rights);
	d->uid = get_le32(rights + 4);
	d->gid = get_le32(rights + 8);
	d->limits = (struct usage_part){get_le64(rights + 12),
					get_le64(rights + 20)};
	d->xattrs = bytes_of(rights + FS_EDITS_RIGHTS_BYTES,
			     size - FS_EDITS_RIGHTS_BYTES);
	return true;
}

bool fs_edits_take(struct bytes *list, struct fs_edit *edit)
{
	const uint8_t *head = take(list, FS_EDITS_NAME_BYTES);
	const uint8_t *name = head != nullptr ? take(list, head[4]) : nullptr;

	if (name == nullptr) {
		return false;
	}
	*edit = (struct fs_edit){get_le32(head), bytes_of(name, head[4])};
	return true;
}

int fs_edits_check_name(uint64_t dir, struct bytes name)
{
	if (name.size == 0 || name_is_dots(name) ||
	    memchr(name.data, '/', name.size) != nullptr ||
	    memchr(name.data, 0, name.size) != nullptr) {
		return -EINVAL;
	}
	if (name.size > LIMIT_NAME_BYTES) {
		return -ENAMETOOLONG;
	}
	return name_is_reserved(dir, name) ? -EPERM : 0;
}

int fs_edits_rival_index(struct kv_reader *r, uint64_t staging, uint64_t *index)
{
	struct staging record = {};
	int rc = staging_get(r, staging, &record);

	*index = record.rival_index;
	return rc == 0 && record.state != STAGING_FILLING ? -ECANCELED : rc;
}

/* --- Attributes, as their record (xattr.h) -------------------------------- */

int fs_edits_add_xattr(struct buffer *xattrs, uint32_t mode, struct bytes name,
		       struct bytes value)
{
	struct inode holder = {.xattrs = *xattrs};
	struct bytes earlier;
	int rc = xattr_refusal(mode, (struct xattr){name, value});

	if (rc != 0 || xattr_find(&holder, name, &earlier)) {
		return rc != 0 ? rc : -EINVAL;
	}
	xattr_add(&holder, (struct xattr){name, value});
	*xattrs = holder.xattrs;
	return xattrs->size > LIMIT_XATTR_BYTES ? -EFBIG : 0;
}

void fs_edits_remove_xattr(struct buffer *xattrs, struct bytes name)
{
	struct inode holder = {.xattrs = *xattrs};

	xattr_remove(&holder, name);
	*xattrs = holder.xattrs;
}

bool fs_edits_find_xattr(const struct buffer *xattrs, struct bytes name,
			 struct bytes *value)
{
	return xattr_find(&(struct inode){.xattrs = *xattrs}, name, value);
}

/* --- Names in the staging directory --------------------------------------- */

struct bytes fs_edits_item_name(struct fs_staged_name *memory, uint32_t item)
{
	snprintf(memory->text, sizeof memory->text, "%" PRIu32, item);
	return bytes_of_text(memory->text);
}

struct bytes fs_edits_retired_name(struct fs_staged_name *memory, uint64_t dir,
				   struct bytes name)
{
	int size = snprintf(memory->text, sizeof memory->text,
			    "%" PRIu64 ":%.*s", dir, (int)name.size, name.data);

	return bytes_of(memory->text,
			size <= LIMIT_NAME_BYTES ? (size_t)size : 0);
}

bool fs_edits_origin(struct bytes retired, uint64_t *dir, struct bytes *name)
{
	uint64_t number = 0;
	size_t pos = 0;

	for (; pos < retired.size && retired.data[pos] != ':'; pos++) {
		unsigned digit = retired.data[pos] - (unsigned)'0';

		if (digit > 9 || ckd_mul(&number, number, 10) ||
		    ckd_add(&number, number, digit)) {
			return false;
		}
	}
	if (number == 0 || pos + 1 >= retired.size) {
		return false;
	}
	*dir = number;
	*name = bytes_of(retired.data + pos + 1, retired.size - pos - 1);
	return true;
}
