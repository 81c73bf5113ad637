/* SPDX-License-Identifier: Apache-2.0 */
/* quota_check.c - the part of fs_check() that verifies quota.h, QU1 to QU4. */
#include <xxhash.h>

#include "fs/tree/fsck/check_internal.h"
#include "fs/tree/records/overhead.h"

/* The details of k->quotas. */
enum { BYTES, INODES, MEMBERS };

static uint64_t top_detail(uint64_t number, struct usage_part max)
{
	return XXH3_64bits_withSeed(&max, sizeof max, number);
}

void quota_check_add(struct check *k, uint64_t number, struct usage_part used)
{
	if (number != 0) {
		balance_add(&k->quotas, number, BYTES, (int64_t)used.bytes);
		balance_add(&k->quotas, number, INODES, (int64_t)used.inodes);
	}
}

bool quota_check_inode(struct check *k, const struct inode *inode,
		       struct bytes key)
{
	const struct fs_attr *attr = &inode->attr;
	struct usage_part used = {.bytes = inode->charged};
	uint64_t keys = 0;

	if (attr->quota == 0 && !attr->is_quota_top) {
		return true;
	}
	if (attr->nlink > 0) {
		used.bytes += inode->xattr_bytes;
		used.inodes++;
	}
	if (attr->is_quota_top) {
		balance_add(&k->quota_tops, attr->ino,
			    top_detail(attr->quota, inode->quota_max), 1);
	}
	if ((attr->is_quota_top && !inode_is_dir(inode)) ||
	    attr->ino == FS_ROOT ||
	    overhead_measure(k->r, key, buffer_bytes(&inode->record), &used,
			     &keys) != 0) {
		return check_fail(k, check_inode(attr->ino),
				  "QU1: an inode cannot have its quota");
	}
	balance_add(&k->quotas, attr->quota, MEMBERS, 1);
	quota_check_add(k, fs_quota_charged(attr), used);
	return true;
}

static bool on_quota(void *context, struct bytes key, struct bytes value)
{
	struct check *k = context;
	struct fs_quota q;

	if (quota_decode(key, value, &q) != 0 || q.member_count == 0 ||
	    q.number == 0 || q.number >= k->counters.next) {
		return check_fail_record(k, key, value,
					 "QU3: a bad record of a quota");
	}
	if (check_has_key(k, KEY_INODE, q.top)) {
		balance_add(&k->quota_tops, q.top, top_detail(q.number, q.max),
			    -1);
	}
	balance_add(&k->quotas, q.number, MEMBERS, -(int64_t)q.member_count);
	quota_check_add(k, q.number,
			(struct usage_part){-q.used.bytes, -q.used.inodes});
	return true;
}

/* Return the subject of a quota that is miscounted, or 0. */
static uint64_t find_miscounted(struct check *k)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	struct fs_quota q = {};
	struct key memory;
	struct bytes key;
	bool is_found = balance_find(&k->quotas, &q.number);

	key = key_number(&memory, KEY_QUOTA, q.number);
	is_found = is_found && kv_get(k->r, key, &value) == 0 &&
		   quota_decode(key, buffer_bytes(&value), &q) == 0;
	return is_found ? check_inode(q.top) : 0;
}

void quota_check(struct check *k)
{
	check_balance(k, &k->quota_names, SUBJECT_INODE,
		      "QU1: an inode is not in the quota of its directory");
	if (k->counters.has_quotas) {
		check_table(k, KEY_QUOTA, on_quota, k);
	}
	check_balance(k, &k->quota_tops, SUBJECT_INODE,
		      "QU4: a limited directory and its quota disagree");
	if (!check_has_failed(k) && !balance_is_even(&k->quotas)) {
		check_fail(k, find_miscounted(k),
			   "QU2, QU3: a quota is miscounted");
	}
}
