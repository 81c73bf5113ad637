/* SPDX-License-Identifier: Apache-2.0 */
/* tag_record.c - the records:
 *
 *   of a tag                    of an origin           of the last removal
 *    0  1  version               0  1  version          0  1  version
 *    1  1  is limited            1  7  zero             1  7  zero
 *    2  2  has an owner          8  8  top              8  8  log index
 *    4  4  that owner           16  8  source
 *    8  8  top
 *   16  8  time
 *   24 16  bytes and inodes
 *   40 16  limits of both
 *   56  -  path and a NUL
 *    -  -  each directory between the source and the root, with 8 bytes
 *
 * A mark has the fields of its struct, each with 8 bytes. */
#include "fs/tree/tags/tag_record.h"

#include <string.h>

#include "fs/tree/ops/staging.h"
#include "fs/tree/records/key.h"
#include "fs/tree/records/record.h"

enum { TAG_BYTES = 56, ORIGIN_BYTES = 24, REMOVAL_BYTES = 16 };
enum { NUMBER_KEY_BYTES = 9 };

/* --- Tags ----------------------------------------------------------------- */

static struct bytes key_of(struct key *key, struct bytes name)
{
	key->data[0] = KEY_TAG;
	memcpy(key->data + 1, name.data, name.size);
	return bytes_of(key->data, 1 + name.size);
}

static size_t path_size(struct bytes value)
{
	return strnlen((const char *)value.data + TAG_BYTES,
		       value.size - TAG_BYTES);
}

static int decode(struct bytes key, struct bytes value, struct fs_tag *tag)
{
	const uint8_t *v = value.data;

	if (key.size > sizeof tag->name ||
	    record_check(value, TAG_BYTES + 1) != 0 ||
	    path_size(value) >= sizeof tag->path) {
		return -EUCLEAN;
	}
	*tag = (struct fs_tag){
		.is_limited = v[1] != 0,
		.has_owner = get_le16(v + 2) != 0,
		.owner = get_le32(v + 4),
		.top = get_le64(v + 8),
		.time_ns = (int64_t)get_le64(v + 16),
		.size = {get_le64(v + 24), get_le64(v + 32)},
		.limits = {get_le64(v + 40), get_le64(v + 48)},
	};
	memcpy(tag->name, key.data + 1, key.size - 1);
	memcpy(tag->path, v + TAG_BYTES, path_size(value));
	return 0;
}

void tag_record_put(struct kv_batch *b, const struct fs_tag *tag,
		    struct bytes ancestors)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	uint8_t v[TAG_BYTES] = {RECORD_VERSION, tag->is_limited};
	struct key key;

	put_le16(v + 2, tag->has_owner);
	put_le32(v + 4, tag->owner);
	put_le64(v + 8, tag->top);
	put_le64(v + 16, (uint64_t)tag->time_ns);
	put_le64(v + 24, tag->size.bytes);
	put_le64(v + 32, tag->size.inodes);
	put_le64(v + 40, tag->limits.bytes);
	put_le64(v + 48, tag->limits.inodes);
	buffer_append(&value, v, sizeof v);
	buffer_append(&value, tag->path, strlen(tag->path) + 1);
	buffer_append_bytes(&value, ancestors);
	kv_put(b, key_of(&key, bytes_of_text(tag->name)), buffer_bytes(&value));
}

void tag_record_remove(struct kv_batch *b, const struct fs_tag *tag,
		       uint64_t index)
{
	uint8_t value[REMOVAL_BYTES] = {RECORD_VERSION};
	struct key key;

	kv_remove(b, key_of(&key, bytes_of_text(tag->name)));
	put_le64(value + 8, index);
	kv_put(b, key_all(&key, KEY_TAG), bytes_of(value, sizeof value));
}

bool fs_tag_lingers(struct kv_reader *r, uint64_t top)
{
	return staging_get(r, top, &(struct staging){}) == 0;
}

int fs_tag_last_removal(struct kv_reader *r, uint64_t *index)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct key key;
	int rc = record_get(r, key_all(&key, KEY_TAG), REMOVAL_BYTES, &value,
			    -ENOENT);

	*index = rc == 0 ? get_le64(value.data + 8) : 0;
	return rc == -ENOENT ? 0 : rc;
}

int fs_tag_get(struct kv_reader *r, const char *name, struct fs_tag *tag)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct key memory;
	struct bytes key;
	int rc;

	if (name[0] == '\0' || strlen(name) > LIMIT_TAG_NAME_BYTES) {
		return -ENOENT;
	}
	key = key_of(&memory, bytes_of_text(name));
	rc = record_get(r, key, TAG_BYTES, &value, -ENOENT);
	return rc != 0 ? rc : decode(key, buffer_bytes(&value), tag);
}

bool fs_tag_was_below(struct kv_reader *r, const struct fs_tag *tag,
		      uint64_t dir)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct key key;

	if (record_get(r, key_of(&key, bytes_of_text(tag->name)), TAG_BYTES,
		       &value, -ENOENT) != 0) {
		return false;
	}
	for (size_t pos = TAG_BYTES + path_size(buffer_bytes(&value)) + 1;
	     pos + sizeof dir <= value.size; pos += sizeof dir) {
		if (get_le64(value.data + pos) == dir) {
			return true;
		}
	}
	return dir == FS_ROOT;
}

struct visitor {
	fs_tag_visit visit;
	void *context;
	int rc;
};

static bool on_record(void *context, struct bytes key, struct bytes value)
{
	struct visitor *v = context;
	struct fs_tag tag;

	if (key.size == 1) {
		return true;
	}
	v->rc = decode(key, value, &tag);
	return v->rc == 0 && v->visit(v->context, &tag);
}

int fs_tag_each(struct kv_reader *r, fs_tag_visit visit, void *context)
{
	struct visitor v = {visit, context, 0};
	struct key key;
	struct bytes all = key_all(&key, KEY_TAG);
	int rc = kv_scan(r, all, all, on_record, &v);

	return rc != 0 ? record_error(rc) : v.rc;
}

static bool match_top(void *context, const struct fs_tag *tag)
{
	struct fs_tag *wanted = context;

	if (tag->top == wanted->top) {
		*wanted = *tag;
	}
	return tag->top != wanted->top;
}

int fs_tag_of_top(struct kv_reader *r, uint64_t top, struct fs_tag *tag)
{
	int rc;

	*tag = (struct fs_tag){.top = top};
	rc = fs_tag_each(r, match_top, tag);
	return rc == 0 && tag->name[0] == '\0' ? -ENOENT : rc;
}

struct vacancy {
	struct bytes name;
	size_t count;
	bool is_taken;
};

static bool count_tag(void *context, const struct fs_tag *tag)
{
	struct vacancy *v = context;

	v->count++;
	v->is_taken = bytes_equal(v->name, bytes_of_text(tag->name));
	return !v->is_taken;
}

int fs_tag_require_free(struct kv_reader *r, struct bytes name)
{
	struct vacancy v = {.name = name};
	int rc = fs_tag_each(r, count_tag, &v);

	if (rc != 0 || v.is_taken) {
		return rc != 0 ? rc : -EEXIST;
	}
	return v.count >= LIMIT_TAGS ? -EMLINK : 0;
}

/* --- Origins -------------------------------------------------------------- */

int tag_record_decode_origin(struct bytes key, struct bytes value,
			     struct fs_tag_origin *origin)
{
	if (key.size != NUMBER_KEY_BYTES ||
	    record_check(value, ORIGIN_BYTES) != 0) {
		return -EUCLEAN;
	}
	*origin = (struct fs_tag_origin){get_le64(value.data + 8),
					 get_le64(value.data + 16)};
	return 0;
}

int fs_tag_origin(struct kv_reader *r, uint64_t ino,
		  struct fs_tag_origin *origin)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct key memory;
	struct bytes key = key_number(&memory, KEY_ORIGIN, ino);
	int rc = record_get(r, key, ORIGIN_BYTES, &value, -ENOENT);

	return rc != 0 ? rc
		       : tag_record_decode_origin(key, buffer_bytes(&value),
						  origin);
}

int fs_tag_getattr(struct kv_reader *r, uint64_t ino, struct fs_attr *attr)
{
	struct fs_tag_origin origin;
	struct staging top;
	int rc = fs_tag_origin(r, ino, &origin);

	if (rc == 0) {
		rc = staging_get(r, origin.top, &top);
	}
	if (rc != 0 || top.state != STAGING_TAGGED) {
		return record_failed(rc) ? rc : -ESTALE;
	}
	return fs_getattr(r, ino, attr);
}

void tag_record_put_origin(struct kv_batch *b, uint64_t ino,
			   struct fs_tag_origin origin)
{
	uint8_t value[ORIGIN_BYTES] = {RECORD_VERSION};
	struct key key;

	put_le64(value + 8, origin.top);
	put_le64(value + 16, origin.source);
	kv_put(b, key_number(&key, KEY_ORIGIN, ino),
	       bytes_of(value, sizeof value));
}

void tag_record_remove_origin(struct kv_batch *b, uint64_t ino)
{
	struct key key;

	kv_remove(b, key_number(&key, KEY_ORIGIN, ino));
}

/* --- Marks ---------------------------------------------------------------- */

void tag_mark_encode(const struct tag_mark *mark, struct buffer *out)
{
	uint8_t data[TAG_MARK_BYTES];

	put_le64(data, mark->copy);
	put_le64(data + 8, mark->source);
	put_le64(data + 16, (uint64_t)mark->atime_ns);
	put_le64(data + 24, (uint64_t)mark->mtime_ns);
	put_le64(data + 32, (uint64_t)mark->ctime_ns);
	put_le64(data + 40, (uint64_t)mark->birth_ns);
	buffer_append(out, data, sizeof data);
}

struct tag_mark tag_mark_decode(const uint8_t data[static TAG_MARK_BYTES])
{
	return (struct tag_mark){
		.copy = get_le64(data),
		.source = get_le64(data + 8),
		.atime_ns = (int64_t)get_le64(data + 16),
		.mtime_ns = (int64_t)get_le64(data + 24),
		.ctime_ns = (int64_t)get_le64(data + 32),
		.birth_ns = (int64_t)get_le64(data + 40),
	};
}
