/* SPDX-License-Identifier: Apache-2.0 */
/* history_owner.c - the accounts and the queues of the owners. */
#include "fs/tree/history/history_owner.h"

#include <sys/stat.h>

static const struct bytes nothing;

static bool has_owners(const struct history *h)
{
	return h->c->at->level >= FS_LEVEL_CONDITIONS;
}

uint32_t history_owner_of(const struct fs_attr *attr)
{
	return S_ISDIR(attr->mode) && (attr->uid == 0 || attr->ino == FS_ROOT)
		       ? HISTORY_NO_OWNER
		       : attr->uid;
}

/* An operation stages the name of a new inode before the inode. */
int history_owner_of_name(struct history *h, struct bytes record,
			  uint32_t *owner)
{
	struct dentry entry;
	struct fs_attr attr;
	int rc;

	*owner = HISTORY_NO_OWNER;
	if (!has_owners(h) || record.size == 0) {
		return 0;
	}
	rc = dentry_of_name(record, &entry);
	if (rc == 0) {
		rc = fs_getattr(h->c->r, entry.ino, &attr);
	}
	if (rc == -ESTALE) {
		attr = (struct fs_attr){.mode = entry.type,
					.uid = h->c->op->uid};
		rc = 0;
	}
	if (rc == 0) {
		*owner = history_owner_of(&attr);
	}
	return rc;
}

/* A horizon means nothing once its revisions have expired. */
int history_owner_load(struct history *h)
{
	int rc;

	if (h->has_loaded_owners) {
		return 0;
	}
	rc = ledger_get(h->c->r, LEDGER_HISTORY, &h->owners);
	for (size_t i = 0; i < h->owners.count; i++) {
		if (h->owners.at[i].horizon <= h->summary.oldest) {
			h->owners.at[i].horizon = 0;
		}
	}
	h->has_loaded_owners = rc == 0;
	return rc;
}

void history_owner_commit(struct history *h)
{
	if (h->has_loaded_owners) {
		ledger_put(h->b, &h->owners);
	}
}

static void put_ownership(struct history *h, uint64_t place,
			  const struct ownership *o)
{
	struct history_key key;

	history_record_put(h->b,
			   history_key_number(&key, HISTORY_OWNERSHIP, place),
			   o, sizeof *o, nothing);
}

/* Also load the ledger. -ENOENT: the version has no owner. */
static int get_ownership(struct history *h, uint64_t place, struct ownership *o)
{
	struct history_key key;
	int rc;

	if (!has_owners(h)) {
		return -ENOENT;
	}
	rc = history_record_get(
		h->c->r, history_key_number(&key, HISTORY_OWNERSHIP, place), o,
		sizeof *o);
	return rc != 0 ? rc : history_owner_load(h);
}

int history_owner_add(struct history *h, uint32_t owner, uint64_t place,
		      uint64_t bytes)
{
	struct history_key key;
	struct account *a;
	int rc;

	if (!has_owners(h) || owner == HISTORY_NO_OWNER) {
		return 0;
	}
	rc = history_owner_load(h);
	if (rc != 0 || ledger_admit(&h->owners, owner) != owner) {
		return rc;
	}
	a = ledger_open(&h->owners, owner);
	a->first_place = a->amount == 0 ? place : a->first_place;
	a->amount += bytes;
	put_ownership(h, place, &(struct ownership){owner, bytes});
	history_record_put(h->b, history_key_owned(&key, owner, place), nullptr,
			   0, nothing);
	return 0;
}

int history_owner_remove(struct history *h, uint64_t place, uint32_t *owner)
{
	struct history_key key;
	struct ownership o;
	struct account *a;
	int rc = get_ownership(h, place, &o);

	if (owner != nullptr) {
		*owner = rc == 0 ? (uint32_t)o.uid : HISTORY_NO_OWNER;
	}
	if (rc != 0) {
		return rc == -ENOENT ? 0 : rc;
	}
	a = ledger_open(&h->owners, (uint32_t)o.uid);
	a->amount -= o.bytes;
	a->first_place = a->amount == 0 ? 0 : a->first_place;
	kv_remove(h->b, history_key_number(&key, HISTORY_OWNERSHIP, place));
	kv_remove(h->b, history_key_owned(&key, a->uid, place));
	return 0;
}

int history_owner_adjust(struct history *h, uint64_t ino, uint64_t revision,
			 int64_t bytes)
{
	struct version version;
	struct ownership o;
	struct key key;
	int rc = has_owners(h)
			 ? history_version_at(h->c->r,
					      key_number(&key, KEY_INODE, ino),
					      revision, &version, nullptr)
			 : -ENOENT;

	if (rc == 0) {
		rc = get_ownership(h, version.place, &o);
	}
	if (rc == 0) {
		o.bytes += (uint64_t)bytes;
		ledger_open(&h->owners, (uint32_t)o.uid)->amount +=
			(uint64_t)bytes;
		put_ownership(h, version.place, &o);
	}
	return rc == -ENOENT ? 0 : rc;
}

/* The revisions up to that of the last version have expired, or the directory is
 * hidden in them. */
int history_owner_end_chain(struct history *h, struct bytes object)
{
	struct history_key key;
	struct bytes gap;
	int rc;

	if (!has_owners(h) || object.data[0] != KEY_INODE) {
		return 0;
	}
	gap = history_key_number(&key, HISTORY_GAP, key_first(object));
	rc = history_record_get(h->c->r, gap, nullptr, 0);
	if (rc == 0) {
		kv_remove(h->b, gap);
	}
	return rc == -ENOENT ? 0 : rc;
}

bool history_owner_has_less(struct history *h, const struct inode *inode)
{
	int rc = has_owners(h) ? history_owner_load(h) : -ENOENT;

	change_keep_failure(h->c, rc);
	return rc == 0 &&
	       ledger_find(&h->owners, inode->attr.uid).amount + inode->stored <
		       ledger_top(&h->owners).amount;
}
