/* SPDX-License-Identifier: Apache-2.0 */
/* op_reclaim.c - FS_OP_RECLAIM (lock.h), which brings dormant locks back.
 *
 * An owner in its data is two big-endian numbers: twice the inode number, plus 1
 * for a flock(2) lock, and the owner. Sorted as bytes, the owners of a file are
 * neighbors. A waiver has the same size: WAIVER plus twice the inode number, plus 1
 * if the file needs no name, and the number of defeats. Waivers are sorted last.
 * All files are checked before the first is staged (change.h). */
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "fs/tree/lock/dormant.h"
#include "fs/tree/lock/lock_limits.h"
#include "fs/tree/lock/lock_rules.h"

static_assert((int)FS_RECLAIM_OWNERS_MAX >= (int)LIMIT_LOCKS,
	      "one operation can name all locks of a user");

constexpr uint64_t WAIVER = 1ULL << 63;

struct reclaim {
	struct change *c;
	struct buffer owners; /* sorted */
	struct lock_summary summary;
	uint64_t checked_count; /* of the locks that will come back */
};

/* One file, whose dormant locks have been changed in memory. */
struct file_claim {
	struct dormant dormant;
	struct lock_list returning;
	struct lock_table table; /* read only if a lock returns */
	bool needs_no_name;
};

static void encode_owner(uint8_t at[FS_RECLAIM_OWNER_BYTES], uint64_t ino,
			 uint64_t owner, bool is_flock)
{
	put_be64(at, ino << 1 | is_flock);
	put_be64(at + 8, owner);
}

void fs_reclaim_add(struct buffer *data, uint64_t ino, uint64_t owner,
		    bool is_flock)
{
	encode_owner(buffer_reserve(data, FS_RECLAIM_OWNER_BYTES), ino, owner,
		     is_flock);
	buffer_grow(data, FS_RECLAIM_OWNER_BYTES);
}

void fs_reclaim_waive(struct buffer *data, uint64_t ino, bool is_nameless,
		      uint64_t defeat_count)
{
	fs_reclaim_add(data, WAIVER >> 1 | ino, defeat_count, is_nameless);
}

static int by_bytes(const void *a, const void *b)
{
	return memcmp(a, b, FS_RECLAIM_OWNER_BYTES);
}

static bool has(const struct reclaim *r, uint64_t ino, uint64_t owner,
		bool is_flock)
{
	uint8_t wanted[FS_RECLAIM_OWNER_BYTES];

	encode_owner(wanted, ino, owner, is_flock);
	return bsearch(wanted, r->owners.data, r->owners.size / sizeof wanted,
		       sizeof wanted, by_bytes) != nullptr;
}

static bool is_claimed(const struct reclaim *r, uint64_t ino,
		       const struct fs_lock *lock)
{
	return lock->session == r->c->op->kept_session &&
	       has(r, ino, lock->owner, lock->flags & FS_LOCK_FLOCK);
}

static bool has_waiver(const struct reclaim *r, const struct dormant *d,
		       bool is_nameless)
{
	return r->c->at->level >= FS_LEVEL_WAIVERS &&
	       has(r, WAIVER >> 1 | d->ino,
		   dormant_count_defeats(d, r->c->op->kept_session),
		   is_nameless);
}

/* Move the claimed locks of a file to claim->returning. */
static int take(const struct reclaim *r, uint64_t ino, struct file_claim *claim)
{
	struct dormant *d = &claim->dormant;
	int rc = dormant_get(r->c->r, ino, d);

	for (size_t i = 0; i < d->defeated.count && rc == 0; i++) {
		rc = is_claimed(r, ino, &d->defeated.at[i]) ? -ECANCELED : 0;
	}
	claim->needs_no_name = has_waiver(r, d, true);
	if (rc == -ECANCELED &&
	    (claim->needs_no_name || has_waiver(r, d, false))) {
		rc = 0;
	}
	for (size_t i = 0; i < d->intact.count && rc == 0; i++) {
		struct fs_lock lock = d->intact.at[i];

		if (is_claimed(r, ino, &lock)) {
			lock.session = r->c->at->session;
			lock_list_add(&claim->returning, lock);
			d->intact.at[i].type = FS_UNLOCKED;
		}
	}
	return rc == 0 && claim->returning.count > 0
		       ? lock_table_get(r->c->r, ino, &claim->table)
		       : rc;
}

/* If the owner has locked the file again, the two sets of its locks could not be
 * merged (lock_rules.h, LK4). */
static bool is_hindered(const struct lock_table *t, const struct fs_lock *lock)
{
	for (size_t i = 0; i < t->held.count; i++) {
		if (lock_same_owner(&t->held.at[i], lock) ||
		    lock_conflicts(&t->held.at[i], lock)) {
			return true;
		}
	}
	return false;
}

static int check(struct reclaim *r, struct file_claim *claim)
{
	const struct lock_table *t = &claim->table;
	size_t count = claim->returning.count;
	bool has_name = true;
	int rc;

	r->checked_count += count;
	if (!lock_limits_hold(lock_table_count(t) + count,
			      r->summary.count + r->checked_count)) {
		return -ECANCELED;
	}
	for (size_t i = 0; i < count; i++) {
		if (is_hindered(t, &claim->returning.at[i])) {
			return -ECANCELED;
		}
	}
	rc = claim->needs_no_name
		     ? 0
		     : dormant_find_name(r->c->r, t->ino, &has_name);
	return rc != 0 || has_name ? rc : -ECANCELED;
}

/* The ledger may have given the place of an account to another user. */
static int stage(struct reclaim *r, struct file_claim *claim)
{
	struct ledger *accounts = &r->summary.accounts;

	for (size_t i = 0; i < claim->returning.count; i++) {
		struct fs_lock lock = claim->returning.at[i];

		if (lock.has_account) {
			lock.uid = ledger_admit(accounts, lock.uid);
			(void)ledger_open(accounts, lock.uid);
		}
		lock_list_add(&claim->table.held, lock);
	}
	dormant_put(r->c->b, &claim->dormant);
	lock_table_put(r->c->b, &claim->table, &r->summary);
	notification_add_locks(r->c, claim->table.ino);
	return 0;
}

/* Call step for each file on which a lock is claimed. A waiver looks like an owner
 * on a file that does not exist. */
static int each_file(struct reclaim *r,
		     int (*step)(struct reclaim *r, struct file_claim *claim))
{
	uint64_t last = UINT64_MAX;
	int rc = 0;

	for (size_t at = 0; at < r->owners.size && rc == 0;
	     at += FS_RECLAIM_OWNER_BYTES) {
		uint64_t ino = get_be64(r->owners.data + at) >> 1;
		struct file_claim claim = {};

		rc = ino != last ? take(r, ino, &claim) : 0;
		if (rc == 0 && claim.returning.count > 0) {
			rc = step(r, &claim);
		}
		last = ino;
		dormant_deinit(&claim.dormant);
		mem_free(claim.returning.at);
		lock_table_deinit(&claim.table);
	}
	return rc;
}

static int reclaim_all(struct reclaim *r)
{
	int rc = lock_summary_get(r->c->r, &r->summary);

	buffer_append_bytes(&r->owners, r->c->op->data);
	qsort(r->owners.data, r->owners.size / FS_RECLAIM_OWNER_BYTES,
	      FS_RECLAIM_OWNER_BYTES, by_bytes);
	if (rc == 0) {
		rc = each_file(r, check);
	}
	if (rc == 0) {
		rc = each_file(r, stage);
	}
	if (rc == 0) {
		lock_summary_put(r->c->b, &r->summary);
	}
	return rc;
}

int op_reclaim(struct change *c)
{
	struct reclaim r = {.c = c};
	int rc;

	if (c->op->data.size % FS_RECLAIM_OWNER_BYTES != 0) {
		return -EINVAL;
	}
	rc = kv_session_find_kept(c->r, c->op->kept_session, c->at->session);
	if (rc != 0) {
		return rc == STATUS_NOT_FOUND ? -ECANCELED : record_error(rc);
	}
	rc = c->op->data.size > 0 ? reclaim_all(&r) : 0;
	c->result->session = c->at->session;
	buffer_deinit(&r.owners);
	lock_summary_deinit(&r.summary);
	return rc;
}
