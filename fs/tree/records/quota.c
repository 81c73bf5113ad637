/* SPDX-License-Identifier: Apache-2.0 */
/* quota.c - the record of a quota:
 *
 *    0  1  version             24  8  limit of inodes
 *    1  7  zero                32  8  bytes used
 *    8  8  top                 40  8  inodes used
 *   16  8  limit of bytes      48  8  inodes that have its number */
#include "fs/tree/records/quota.h"

#include "fs/tree/change.h"
#include "fs/tree/records/key.h"

enum { QUOTA_BYTES = 56, NUMBER_KEY_BYTES = 9 };

/* --- Reading -------------------------------------------------------------- */

int quota_decode(struct bytes key, struct bytes value, struct fs_quota *quota)
{
	if (key.size != NUMBER_KEY_BYTES ||
	    record_check(value, QUOTA_BYTES) != 0) {
		return -EUCLEAN;
	}
	*quota = (struct fs_quota){
		.number = key_first(key),
		.top = get_le64(value.data + 8),
		.max = {get_le64(value.data + 16), get_le64(value.data + 24)},
		.used = {get_le64(value.data + 32), get_le64(value.data + 40)},
		.member_count = get_le64(value.data + 48),
	};
	return 0;
}

static int get(struct kv_reader *r, uint64_t number, int absent,
	       struct fs_quota *quota)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct key memory;
	struct bytes key = key_number(&memory, KEY_QUOTA, number);
	int rc = record_get(r, key, QUOTA_BYTES, &value, absent);

	return rc != 0 ? rc : quota_decode(key, buffer_bytes(&value), quota);
}

/* Unless r is a view, the last inode may be purged between the two reads. */
int fs_quota_of(struct kv_reader *r, uint64_t ino, struct fs_quota *quota)
{
	struct fs_attr attr;
	int rc = fs_getattr(r, ino, &attr);

	if (rc != 0 || attr.quota == 0) {
		return rc != 0 ? rc : -ENODATA;
	}
	return get(r, attr.quota, -ESTALE, quota);
}

int fs_quota_limits(struct kv_reader *r, uint64_t top, struct usage_part *max)
{
	CLEANUP(inode_deinit) struct inode dir = {};
	int rc = inode_get(r, top, &dir);

	*max = dir.quota_max;
	return rc;
}

int fs_quota_charge(struct kv_reader *r, uint64_t ino, struct fs_attr *attr,
		    uint64_t *bytes)
{
	CLEANUP(inode_deinit) struct inode inode = {};
	int rc = inode_get(r, ino, &inode);

	*attr = inode.attr;
	*bytes = inode.charged + inode.xattr_bytes;
	return rc;
}

struct visitor {
	bool (*visit)(void *context, const struct fs_quota *quota);
	void *context;
	int rc;
};

static bool on_record(void *context, struct bytes key, struct bytes value)
{
	struct visitor *v = context;
	struct fs_quota quota;

	v->rc = quota_decode(key, value, &quota);
	return v->rc == 0 && v->visit(v->context, &quota);
}

int fs_quota_each(struct kv_reader *r,
		  bool (*visit)(void *context, const struct fs_quota *quota),
		  void *context)
{
	struct visitor v = {visit, context, 0};
	struct key key;
	struct bytes all = key_all(&key, KEY_QUOTA);
	int rc = kv_scan(r, all, all, on_record, &v);

	return rc != 0 ? record_error(rc) : v.rc;
}

uint64_t fs_quota_charged(const struct fs_attr *attr)
{
	return attr->is_quota_top ? 0 : attr->quota;
}

static bool exceeds(uint64_t used, uint64_t more, uint64_t max,
		    uint64_t allowance)
{
	return more > 0 && max > 0 && used + more > max &&
	       used + more - max > allowance;
}

static bool refuses(const struct fs_quota *quota, struct usage_part more,
		    struct usage_part allowance)
{
	return exceeds(quota->used.bytes, more.bytes, quota->max.bytes,
		       allowance.bytes) ||
	       exceeds(quota->used.inodes, more.inodes, quota->max.inodes,
		       allowance.inodes);
}

/* --- Changing ------------------------------------------------------------- */

void quota_stage(struct change *c)
{
	const struct fs_quota *quota = &c->quota;
	uint8_t value[QUOTA_BYTES] = {RECORD_VERSION};
	struct key key;

	if (!c->quota_changed) {
		return;
	}
	c->quota_changed = false;
	if (quota->member_count == 0) {
		kv_remove(c->b, key_number(&key, KEY_QUOTA, quota->number));
		return;
	}
	put_le64(value + 8, quota->top);
	put_le64(value + 16, quota->max.bytes);
	put_le64(value + 24, quota->max.inodes);
	put_le64(value + 32, quota->used.bytes);
	put_le64(value + 40, quota->used.inodes);
	put_le64(value + 48, quota->member_count);
	kv_put(c->b, key_number(&key, KEY_QUOTA, quota->number),
	       bytes_of(value, sizeof value));
}

/* Return whether c->quota is that of `number` now. */
static bool load(struct change *c, uint64_t number)
{
	if (number != 0 && number != c->quota.number) {
		quota_stage(c);
		change_keep_failure(c, get(c->r, number, -EUCLEAN, &c->quota));
	}
	return number != 0 && number == c->quota.number;
}

int quota_require_room(struct change *c, const struct inode *inode,
		       struct usage_part more)
{
	return (more.bytes > 0 || more.inodes > 0) &&
			       load(c, fs_quota_charged(&inode->attr)) &&
			       refuses(&c->quota, more, c->op->allowance)
		       ? -ENOSPC
		       : 0;
}

void quota_add_to(struct change *c, uint64_t number, int64_t bytes,
		  int64_t inodes)
{
	if ((bytes != 0 || inodes != 0) && load(c, number)) {
		c->quota.used.bytes += (uint64_t)bytes;
		c->quota.used.inodes += (uint64_t)inodes;
		c->quota_changed = true;
	}
}

void quota_add(struct change *c, const struct inode *inode, int64_t bytes,
	       int64_t inodes)
{
	quota_add_to(c, fs_quota_charged(&inode->attr), bytes, inodes);
}

void quota_count_member(struct change *c, const struct inode *inode, int sign)
{
	if (load(c, inode->attr.quota)) {
		c->quota.member_count += (uint64_t)sign;
		c->quota_changed = true;
	}
}

void quota_begin(struct change *c, struct inode *dir)
{
	c->quota =
		(struct fs_quota){.number = change_draw(c), .member_count = 1};
	c->counters.has_quotas = true;
	inode_set_quota(dir, c->quota.number, true);
}

void quota_set_top(struct change *c, const struct inode *dir)
{
	if (load(c, dir->attr.quota)) {
		c->quota.top = dir->attr.ino;
		c->quota.max = dir->quota_max;
		c->quota_changed = true;
	}
}
