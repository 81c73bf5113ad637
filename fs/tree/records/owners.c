/* SPDX-License-Identifier: Apache-2.0 */
/* owners.c - the record is one byte of version and a list. Each entry of a list is:
 *
 *    0  8  id        9  1  size of the name
 *    8  1  role     10     name */
#include "fs/tree/records/owners.h"

#include <string.h>

#include "base/mem.h"
#include "fs/tree/change.h"
#include "fs/tree/records/acl.h"
#include "fs/tree/records/key.h"
#include "fs/tree/records/xattr.h"

enum { HEAD_BYTES = 1, ENTRY_BYTES = 10 };

static_assert(LIMIT_OWNER_NAMES * (ENTRY_BYTES + LIMIT_OWNER_NAME_BYTES) <=
		      LIMIT_WRITE_BYTES,
	      "one operation can carry any list");

/* --- Lists ---------------------------------------------------------------- */

void fs_owners_deinit(struct fs_owners *list)
{
	mem_free(list->at);
	*list = (struct fs_owners){};
}

/* Return the index that the entry has, or would have. */
static size_t search(const struct fs_owners *list, fs_owner_id id,
		     const char *name)
{
	size_t low = 0, high = list->count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;
		const struct fs_owner *o = &list->at[middle];

		if (o->id < id || (o->id == id && strcmp(o->name, name) < 0)) {
			low = middle + 1;
		} else {
			high = middle;
		}
	}
	return low;
}

struct fs_owner_span fs_owners_find(const struct fs_owners *list,
				    fs_owner_id id)
{
	size_t first = search(list, id, "");
	size_t count = search(list, id + 1, "") - first;

	return (struct fs_owner_span){count > 0 ? &list->at[first] : nullptr,
				      count};
}

bool fs_owners_has(const struct fs_owners *list, const struct fs_owner *owner)
{
	size_t i = search(list, owner->id, owner->name);

	return i < list->count && list->at[i].id == owner->id &&
	       strcmp(list->at[i].name, owner->name) == 0;
}

bool fs_owners_contradicts(const struct fs_owners *list,
			   const struct fs_owner *owner)
{
	return fs_owners_find(list, owner->id).count > 0 &&
	       !fs_owners_has(list, owner);
}

bool fs_owners_is_disputed(struct fs_owner_span span)
{
	for (size_t i = 0; i < span.count; i++) {
		if (span.count > 1 && span.at[i].role != FS_OWNER_SAME) {
			return true;
		}
	}
	return false;
}

void fs_owners_add(struct fs_owners *list, const struct fs_owner *owner,
		   enum fs_owner_role role)
{
	size_t i = search(list, owner->id, owner->name);

	if (!fs_owners_has(list, owner)) {
		list->at = mem_grow(list->at, &list->capacity, list->count + 1,
				    sizeof *list->at);
		memmove(list->at + i + 1, list->at + i,
			(list->count++ - i) * sizeof *list->at);
		list->at[i] = *owner;
		list->at[i].role = role;
	} else if (role == FS_OWNER_SAME) {
		list->at[i].role = role;
	}
}

static void forget(struct fs_owners *list, const struct fs_owner *owner)
{
	size_t i = search(list, owner->id, owner->name);

	if (fs_owners_has(list, owner)) {
		memmove(list->at + i, list->at + i + 1,
			(--list->count - i) * sizeof *list->at);
	}
}

const char *fs_owner_kind(fs_owner_id id)
{
	return id & FS_OWNER_GROUP ? "group" : "user";
}

/* --- Bytes ---------------------------------------------------------------- */

void fs_owners_encode(const struct fs_owners *list, struct buffer *out)
{
	for (size_t i = 0; i < list->count; i++) {
		struct bytes name = bytes_of_text(list->at[i].name);
		uint8_t head[ENTRY_BYTES] = {[8] = list->at[i].role,
					     [9] = (uint8_t)name.size};

		put_le64(head, list->at[i].id);
		buffer_append(out, head, sizeof head);
		buffer_append_bytes(out, name);
	}
}

/* Return the size of the entry; 0: it is malformed. */
static size_t decode_entry(const uint8_t *at, size_t size,
			   struct fs_owner *owner)
{
	if (size <= ENTRY_BYTES || at[9] == 0 ||
	    at[9] > LIMIT_OWNER_NAME_BYTES || at[9] > size - ENTRY_BYTES ||
	    at[8] > FS_OWNER_FORGET || get_le64(at) >= 2 * FS_OWNER_GROUP ||
	    memchr(at + ENTRY_BYTES, 0, at[9]) != nullptr) {
		return 0;
	}
	*owner = (struct fs_owner){.id = get_le64(at), .role = at[8]};
	memcpy(owner->name, at + ENTRY_BYTES, at[9]);
	return ENTRY_BYTES + (size_t)at[9];
}

bool fs_owners_decode(struct bytes encoded, struct fs_owners *list)
{
	list->count = 0;
	for (size_t pos = 0, size; pos < encoded.size; pos += size) {
		struct fs_owner owner;

		size = decode_entry(encoded.data + pos, encoded.size - pos,
				    &owner);
		if (size == 0 || list->count == LIMIT_OWNER_NAMES ||
		    search(list, owner.id, owner.name) != list->count) {
			return false;
		}
		fs_owners_add(list, &owner, owner.role);
	}
	return true;
}

int fs_owners_get(struct kv_reader *r, struct fs_owners *list)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct key key;
	int rc = record_get(r, key_all(&key, KEY_OWNERS), HEAD_BYTES + 1,
			    &value, -ENOENT);

	list->count = 0;
	if (rc == 0 && !fs_owners_decode(bytes_of(value.data + HEAD_BYTES,
						  value.size - HEAD_BYTES),
					 list)) {
		rc = -EUCLEAN;
	}
	return rc == -ENOENT ? 0 : rc;
}

static void put(struct kv_batch *b, const struct fs_owners *list)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct key key;

	if (list->count == 0) {
		kv_remove(b, key_all(&key, KEY_OWNERS));
		return;
	}
	buffer_append(&value, &(uint8_t){RECORD_VERSION}, HEAD_BYTES);
	fs_owners_encode(list, &value);
	kv_put(b, key_all(&key, KEY_OWNERS), buffer_bytes(&value));
}

/* --- The ids in use ------------------------------------------------------- */

void fs_owners_of_acl(struct bytes acl, fs_owner_visit visit, void *context)
{
	struct acl_named named;

	for (size_t i = 0; acl_next_named(acl, &i, &named);) {
		visit(context,
		      named.id | (named.is_group ? FS_OWNER_GROUP : 0));
	}
}

void fs_owners_of_op(const struct fs_op *op, fs_owner_visit visit,
		     void *context)
{
	bool makes = op->kind == FS_OP_CREATE || op->kind == FS_OP_MKDIR ||
		     op->kind == FS_OP_SYMLINK || op->kind == FS_OP_MKNOD ||
		     op->kind == FS_OP_SET || op->kind == FS_OP_REGISTER;

	if (makes || (op->valid & FS_SET_UID)) {
		visit(context, op->uid);
	}
	if (makes || (op->valid & FS_SET_GID)) {
		visit(context, op->gid | FS_OWNER_GROUP);
	}
	if (op->kind == FS_OP_SETXATTR && xattr_is_acl(op->name)) {
		fs_owners_of_acl(op->data, visit, context);
	}
}

struct tree_scan {
	struct kv_reader *r;
	fs_owner_visit visit;
	void *context;
	struct buffer acl;
	int rc;
};

static void visit_acl(struct tree_scan *s, uint64_t ino, const char *name)
{
	int rc = fs_getxattr(s->r, ino, bytes_of_text(name), &s->acl);

	if (rc == 0) {
		fs_owners_of_acl(buffer_bytes(&s->acl), s->visit, s->context);
	} else if (rc != -ENODATA) {
		s->rc = rc;
	}
}

static bool on_inode(void *context, struct bytes key, struct bytes value)
{
	struct tree_scan *s = context;
	struct inode inode;

	s->rc = inode_of_head(value, &inode);
	if (s->rc == 0 && inode.attr.nlink > 0) {
		s->visit(s->context, inode.attr.uid);
		s->visit(s->context, inode.attr.gid | FS_OWNER_GROUP);
		if (inode.xattr_bytes > 0) {
			visit_acl(s, key_first(key), FS_ACL_ACCESS);
			visit_acl(s, key_first(key), FS_ACL_DEFAULT);
		}
	}
	return s->rc == 0;
}

int fs_owners_of_tree(struct kv_reader *r, fs_owner_visit visit, void *context)
{
	struct tree_scan s = {.r = r, .visit = visit, .context = context};
	struct key key;
	struct bytes all = key_all(&key, KEY_INODE);
	int status = kv_scan(r, all, all, on_inode, &s);

	buffer_deinit(&s.acl);
	return status != 0 ? record_error(status) : s.rc;
}

/* --- Operations ----------------------------------------------------------- */

static int merge(struct fs_owners *record, const struct fs_owners *list)
{
	for (size_t i = 0; i < list->count; i++) {
		const struct fs_owner *o = &list->at[i];
		bool is_claim = o->role == FS_OWNER_CLAIM;

		if (is_claim && fs_owners_contradicts(record, o)) {
			return -EPERM;
		}
		if (o->role == FS_OWNER_FORGET) {
			forget(record, o);
		} else {
			fs_owners_add(record, o,
				      is_claim ? FS_OWNER_FOUND : o->role);
		}
	}
	return record->count > LIMIT_OWNER_NAMES ? -ENOSPC : 0;
}

static int apply_with_list(struct change *c, int (*apply)(struct change *c))
{
	CLEANUP(fs_owners_deinit) struct fs_owners record = {}, list = {};
	bool records = c->at->level >= FS_LEVEL_UNDO;
	int rc = records ? fs_owners_get(c->r, &record) : 0;

	if (rc == 0 && records) {
		rc = fs_owners_decode(c->op->owners, &list)
			     ? merge(&record, &list)
			     : -EINVAL;
	}
	if (rc == 0) {
		rc = apply(c);
	}
	if (rc == 0 && records) {
		put(c->b, &record);
	}
	if (rc == 0) {
		notification_add_owners(c);
	}
	return rc;
}

/* A report of the survey may be empty. */
int owners_apply(struct change *c, int (*apply)(struct change *c))
{
	return c->op->owners.size > 0 ||
			       (c->op->kind == FS_OP_CLOSE && c->op->mode != 0)
		       ? apply_with_list(c, apply)
		       : apply(c);
}

static bool on_key(void *is_sound, struct bytes key, struct bytes)
{
	*(bool *)is_sound = key.size == 1;
	return key.size == 1;
}

int owners_check(struct kv_reader *r, struct buffer *)
{
	CLEANUP(fs_owners_deinit) struct fs_owners record = {};
	struct key key;
	struct bytes all = key_all(&key, KEY_OWNERS);
	bool is_sound = true;
	int rc = fs_owners_get(r, &record);

	if (rc == 0 && kv_scan(r, all, all, on_key, &is_sound) != 0) {
		rc = -EIO;
	}
	for (size_t i = 0; i < record.count; i++) {
		is_sound = is_sound && record.at[i].role <= FS_OWNER_SAME;
	}
	return rc == 0 && !is_sound ? -EUCLEAN : rc;
}
