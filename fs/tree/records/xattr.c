/* SPDX-License-Identifier: Apache-2.0 */
/* xattr.c - the record is one byte of version and then, for each attribute:
 *
 *    0  1  size of the name
 *    1  2  size of the value, little-endian
 *    3  -  name, value */
#include "fs/tree/records/xattr.h"

#include <string.h>
#include <sys/stat.h>

#include "fs/tree/records/acl.h"
#include "fs/tree/records/key.h"
#include "fs/tree/records/record.h"

enum { FIRST_POS = 1, HEAD_BYTES = 3 };

static_assert(LIMIT_NAME_BYTES <= UINT8_MAX && LIMIT_XATTR_BYTES <= UINT16_MAX,
	      "the sizes fit in their fields");

bool xattr_is(struct bytes name, const char *text)
{
	return bytes_equal(name, bytes_of_text(text));
}

bool xattr_is_acl(struct bytes name)
{
	return xattr_is(name, FS_ACL_ACCESS) || xattr_is(name, FS_ACL_DEFAULT);
}

int fs_xattr_check_name(struct bytes name)
{
	static const char *const prefixes[] = {"user.", "trusted.",
					       "security."};

	if (name.size == 0 || name.size > LIMIT_NAME_BYTES) {
		return -ERANGE;
	}
	for (size_t i = 0; i < COUNT_OF(prefixes); i++) {
		size_t size = strlen(prefixes[i]);

		if (name.size >= size &&
		    memcmp(name.data, prefixes[i], size) == 0) {
			return name.size > size ? 0 : -EINVAL;
		}
	}
	return xattr_is_acl(name) ? 0 : -EOPNOTSUPP;
}

int xattr_refusal(uint32_t mode, struct xattr xattr)
{
	if (!xattr_is_acl(xattr.name)) {
		return fs_xattr_check_name(xattr.name);
	}
	if (S_ISLNK(mode)) {
		return -EOPNOTSUPP;
	}
	if (xattr_is(xattr.name, FS_ACL_DEFAULT) && !S_ISDIR(mode)) {
		return -EACCES;
	}
	return acl_is_valid(xattr.value) ? 0 : -EINVAL;
}

/* Get the attribute at *pos and move on. False: no whole one is left. */
static bool next(const struct buffer *record, size_t *pos, struct xattr *xattr)
{
	const uint8_t *head;
	size_t end;

	if (*pos + HEAD_BYTES > record->size) {
		return false;
	}
	head = record->data + *pos;
	end = *pos + HEAD_BYTES + head[0] + get_le16(head + 1);
	if (end > record->size) {
		return false;
	}
	xattr->name = bytes_of(head + HEAD_BYTES, head[0]);
	xattr->value =
		bytes_of(head + HEAD_BYTES + head[0], get_le16(head + 1));
	*pos = end;
	return true;
}

static bool is_well_formed(const struct inode *inode)
{
	size_t pos = FIRST_POS;
	struct xattr xattr;

	while (next(&inode->xattrs, &pos, &xattr)) {
		if (xattr_refusal(inode->attr.mode, xattr) != 0) {
			return false;
		}
	}
	return pos == inode->xattrs.size && pos == inode->xattr_bytes;
}

int xattr_load(struct kv_reader *r, struct inode *inode)
{
	struct key key;
	int rc;

	if (inode->xattr_bytes == 0) {
		return 0;
	}
	rc = record_get(r, key_number(&key, KEY_XATTRS, inode->attr.ino),
			FIRST_POS, &inode->xattrs, -EUCLEAN);
	if (rc != 0) {
		return rc;
	}
	return is_well_formed(inode) ? 0 : -EUCLEAN;
}

bool xattr_replace_all(struct inode *inode, struct bytes record)
{
	if (record.size > LIMIT_XATTR_BYTES) {
		return false;
	}
	buffer_reset(&inode->xattrs);
	buffer_append_bytes(&inode->xattrs, record);
	inode->xattr_bytes = (uint16_t)record.size;
	inode->xattrs_changed = true;
	return record.size == 0 ||
	       (record.size > FIRST_POS &&
		record_check(record, FIRST_POS) == 0 && is_well_formed(inode) &&
		xattr_is_sound(inode));
}

bool xattr_find(const struct inode *inode, struct bytes name,
		struct bytes *value)
{
	struct xattr xattr;

	for (size_t pos = FIRST_POS; next(&inode->xattrs, &pos, &xattr);) {
		if (bytes_equal(xattr.name, name)) {
			*value = xattr.value;
			return true;
		}
	}
	return false;
}

void xattr_add(struct inode *inode, struct xattr xattr)
{
	const uint8_t version = RECORD_VERSION;
	uint8_t head[HEAD_BYTES] = {(uint8_t)xattr.name.size};

	if (inode->xattrs.size == 0) {
		buffer_append(&inode->xattrs, &version, sizeof version);
	}
	put_le16(head + 1, (uint16_t)xattr.value.size);
	buffer_append(&inode->xattrs, head, sizeof head);
	buffer_append_bytes(&inode->xattrs, xattr.name);
	buffer_append_bytes(&inode->xattrs, xattr.value);
	inode->xattrs_changed = true;
}

void xattr_remove(struct inode *inode, struct bytes name)
{
	struct buffer old = inode->xattrs;
	struct xattr xattr;

	if (!xattr_find(inode, name, &xattr.value)) {
		return;
	}
	inode->xattrs = (struct buffer){};
	inode->xattrs_changed = true;
	for (size_t pos = FIRST_POS; next(&old, &pos, &xattr);) {
		if (!bytes_equal(xattr.name, name)) {
			xattr_add(inode, xattr);
		}
	}
	buffer_deinit(&old);
}

/* xattr_load() has checked each attribute by itself. */
bool xattr_is_sound(const struct inode *inode)
{
	struct xattr xattr;
	struct bytes first;

	for (size_t pos = FIRST_POS; next(&inode->xattrs, &pos, &xattr);) {
		if (xattr_find(inode, xattr.name, &first) &&
		    first.data != xattr.value.data) {
			return false;
		}
	}
	return true;
}

int fs_getxattr(struct kv_reader *r, uint64_t ino, struct bytes name,
		struct buffer *out)
{
	CLEANUP(inode_deinit) struct inode inode = {};
	struct bytes value;
	int rc = inode_get(r, ino, &inode);

	if (rc == 0) {
		rc = xattr_load(r, &inode);
	}
	if (rc == 0 && !xattr_find(&inode, name, &value)) {
		rc = -ENODATA;
	}
	if (rc == 0 && out != nullptr) {
		buffer_reset(out);
		buffer_append_bytes(out, value);
		if (xattr_is(name, FS_ACL_ACCESS)) {
			acl_set_mode(out, inode.attr.mode);
		}
	}
	return rc;
}

int fs_listxattr(struct kv_reader *r, uint64_t ino, struct buffer *out)
{
	CLEANUP(inode_deinit) struct inode inode = {};
	size_t pos = FIRST_POS;
	struct xattr xattr;
	int rc = inode_get(r, ino, &inode);

	if (rc == 0) {
		rc = xattr_load(r, &inode);
	}
	while (rc == 0 && next(&inode.xattrs, &pos, &xattr)) {
		buffer_append_bytes(out, xattr.name);
		buffer_append(out, "", 1);
	}
	return rc;
}
