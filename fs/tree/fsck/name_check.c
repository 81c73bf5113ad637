/* SPDX-License-Identifier: Apache-2.0 */
/* name_check.c - the part of fs_check() that compares the directory entries
 * with their cookie records, their backlinks and the inodes. */
#include <sys/stat.h>
#include <xxhash.h>

#include "fs/tree/fsck/check_internal.h"
#include "fs/tree/records/backlink.h"
#include "fs/tree/records/dentry.h"
#include "fs/tree/records/record.h"

/* The directory whose entries are being scanned. */
struct listing {
	struct check *k;
	uint64_t dir; /* 0: none yet */
	uint64_t cookie_max;
	uint64_t quota;
};

/* Only a directory says where its name is. */
uint64_t name_check_detail(uint32_t mode, bool is_registered, uint64_t dir)
{
	return XXH3_64bits_withSeed(&dir, S_ISDIR(mode) ? sizeof dir : 0,
				    (mode & S_IFMT) | is_registered);
}

static uint64_t place_detail(uint64_t dir, struct bytes name)
{
	return XXH3_64bits_withSeed(name.data, name.size, dir);
}

static uint64_t entry_detail(uint64_t dir, struct bytes name,
			     const struct dentry *entry)
{
	const uint64_t fields[] = {dir, entry->type, entry->cookie,
				   entry->is_registered};

	return place_detail(XXH3_64bits(fields, sizeof fields), name);
}

/* --- Entries -------------------------------------------------------------- */

static bool enter(struct listing *l, uint64_t dir)
{
	CLEANUP(inode_deinit) struct inode inode = {};
	bool is_sound = inode_get(l->k->r, dir, &inode) == 0 &&
			inode_is_dir(&inode) && inode.attr.nlink > 0;

	l->dir = dir;
	l->cookie_max = inode.cookie;
	l->quota = inode.attr.quota;
	return is_sound || check_fail(l->k, check_inode(dir),
				      "T7: entries in what is no directory");
}

static void count_entry(struct check *k, uint64_t dir, struct bytes name,
			const struct dentry *entry)
{
	balance_add(&k->names, entry->ino,
		    name_check_detail(entry->type, entry->is_registered, dir),
		    -1);
	balance_add(&k->entries, dir, 0, -1);
	balance_add(&k->subdirectories, dir, 0, -S_ISDIR(entry->type));
	balance_add(&k->cookies, entry->ino, entry_detail(dir, name, entry), 1);
	balance_add(&k->backlinks, entry->ino, place_detail(dir, name), 1);
}

static bool on_entry(void *context, struct bytes key, struct bytes value)
{
	enum { NAME_POS = CHECK_NUMBER_KEY_BYTES };
	struct listing *l = context;
	struct dentry entry;

	if (key.size <= NAME_POS || dentry_of_name(value, &entry) != 0 ||
	    (entry.type & ~(uint32_t)S_IFMT) != 0) {
		return check_fail_record(l->k, key, value,
					 "a bad record of an entry");
	}
	if ((l->dir == 0 || l->dir != key_first(key)) &&
	    !enter(l, key_first(key))) {
		return false;
	}
	if (entry.cookie <= DENTRY_COOKIE_NONE ||
	    entry.cookie > l->cookie_max) {
		return check_fail_record(l->k, key, value,
					 "T7: a cookie was never given out");
	}
	balance_add(&l->k->quota_names, entry.ino, l->quota, -1);
	count_entry(l->k, l->dir,
		    bytes_of(key.data + NAME_POS, key.size - NAME_POS), &entry);
	return true;
}

static bool on_cookie(void *context, struct bytes key, struct bytes value)
{
	struct check *k = context;
	struct dentry entry;
	struct bytes name;

	if (dentry_of_cookie(key, value, &entry, &name) != 0) {
		return check_fail_record(k, key, value,
					 "a bad record of a cookie");
	}
	balance_add(&k->cookies, entry.ino,
		    entry_detail(key_first(key), name, &entry), -1);
	return true;
}

/* The balance of names stands for three invariants. */
static const char *names_violation(struct check *k)
{
	struct fs_attr attr;
	uint64_t ino;

	if (!balance_find(&k->names, &ino)) {
		return "T1, T7, T8: inodes and their entries disagree";
	}
	if (fs_getattr(k->r, ino, &attr) != 0) {
		return "T7: an entry names an inode that is not there";
	}
	return S_ISDIR(attr.mode)
		       ? "T8: a directory is not named once, in its parent"
		       : "T1: the link count or the type is not that of the "
			 "entries";
}

/* --- Backlinks ------------------------------------------------------------ */

static bool subtract_backlink(void *context, uint64_t ino, uint64_t dir,
			      struct bytes name)
{
	struct check *k = context;

	balance_add(&k->backlinks, ino, place_detail(dir, name), -1);
	return true;
}

static bool has_its_entry(void *context, uint64_t ino, uint64_t dir,
			  struct bytes name)
{
	struct check *k = context;
	struct dentry entry;

	return (dentry_get(k->r, dir, name, &entry) == 0 && entry.ino == ino) ||
	       check_fail(k, check_inode(ino), "BL1: a backlink has no entry");
}

/* Until the backfill is complete, the balance cannot be even. */
static void check_backlinks(struct check *k)
{
	bool is_complete;
	uint64_t ino;

	if (backlink_is_complete(k->r, &is_complete) != 0) {
		check_fail(k, 0, "a bad record of the backfill");
	} else if (backlink_each(k->r,
				 is_complete ? subtract_backlink
					     : has_its_entry,
				 k, &ino) != 0) {
		check_fail(k, check_inode(ino), "BL1, BL2: a bad backlink");
	} else if (is_complete) {
		check_balance(k, &k->backlinks, SUBJECT_INODE,
			      "BL1, BL3: entries and backlinks disagree");
	}
}

void name_check(struct check *k)
{
	struct listing l = {.k = k};

	check_table(k, KEY_ENTRY, on_entry, &l);
	check_table(k, KEY_COOKIE, on_cookie, k);
	check_balance(k, &k->cookies, SUBJECT_INODE,
		      "T7: an entry and its cookie record disagree");
	check_balance(k, &k->entries, SUBJECT_INODE,
		      "T7: the size is not the number of entries");
	check_balance(k, &k->names, SUBJECT_INODE, names_violation(k));
	check_balance(k, &k->subdirectories, SUBJECT_INODE,
		      "T1: the link count is not that of the subdirectories");
	if (!check_has_failed(k)) {
		check_backlinks(k);
	}
}
