/* SPDX-License-Identifier: Apache-2.0 */
/* dentry.c - the records of a name:
 *
 *   by name                  by cookie
 *   0  1  version            0  1  version
 *   1  1  1: registered      1  1  1: registered
 *   2  2  zero               2  2  zero
 *   4  4  type               4  4  type
 *   8  8  inode              8  8  inode
 *  16  8  cookie            16  -  name */
#include "fs/tree/records/dentry.h"

#include <string.h>

#include "fs/tree/records/key.h"
#include "fs/tree/records/record.h"

enum { NAME_RECORD_BYTES = 24, COOKIE_HEAD_BYTES = 16 };

int dentry_get(struct kv_reader *r, uint64_t dir, struct bytes name,
	       struct dentry *entry)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct key key;
	int rc = record_get(r, key_entry(&key, dir, name), NAME_RECORD_BYTES,
			    &value, -ENOENT);

	return rc != 0 ? rc : dentry_of_name(buffer_bytes(&value), entry);
}

static void put_head(uint8_t *value, const struct dentry *entry)
{
	put_le32(value, RECORD_VERSION);
	value[1] = entry->is_registered;
	put_le32(value + 4, entry->type);
	put_le64(value + 8, entry->ino);
}

struct bytes dentry_cookie_record(uint8_t value[DENTRY_COOKIE_BYTES_MAX],
				  struct bytes name, const struct dentry *entry)
{
	put_head(value, entry);
	memcpy(value + COOKIE_HEAD_BYTES, name.data, name.size);
	return bytes_of(value, COOKIE_HEAD_BYTES + name.size);
}

void dentry_put(struct kv_batch *b, uint64_t dir, struct bytes name,
		const struct dentry *entry)
{
	uint8_t value[DENTRY_COOKIE_BYTES_MAX];
	struct key key;

	put_head(value, entry);
	put_le64(value + 16, entry->cookie);
	kv_put(b, key_entry(&key, dir, name),
	       bytes_of(value, NAME_RECORD_BYTES));
	kv_put(b, key_pair(&key, KEY_COOKIE, dir, entry->cookie),
	       dentry_cookie_record(value, name, entry));
}

void dentry_remove(struct kv_batch *b, uint64_t dir, struct bytes name,
		   const struct dentry *entry)
{
	struct key key;

	kv_remove(b, key_entry(&key, dir, name));
	kv_remove(b, key_pair(&key, KEY_COOKIE, dir, entry->cookie));
}

int dentry_of_name(struct bytes value, struct dentry *entry)
{
	if (record_check(value, NAME_RECORD_BYTES) != 0 ||
	    value.size > NAME_RECORD_BYTES) {
		return -EUCLEAN;
	}
	entry->is_registered = value.data[1] != 0;
	entry->type = get_le32(value.data + 4);
	entry->ino = get_le64(value.data + 8);
	entry->cookie = get_le64(value.data + 16);
	return 0;
}

int dentry_of_cookie(struct bytes key, struct bytes value, struct dentry *entry,
		     struct bytes *name)
{
	if (record_check(value, COOKIE_HEAD_BYTES + 1) != 0 ||
	    value.size > COOKIE_HEAD_BYTES + LIMIT_NAME_BYTES ||
	    key.size != 17) {
		return -EUCLEAN;
	}
	entry->is_registered = value.data[1] != 0;
	entry->type = get_le32(value.data + 4);
	entry->ino = get_le64(value.data + 8);
	entry->cookie = key_second(key);
	*name = bytes_of(value.data + COOKIE_HEAD_BYTES,
			 value.size - COOKIE_HEAD_BYTES);
	return 0;
}
