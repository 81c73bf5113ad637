/* SPDX-License-Identifier: Apache-2.0 */
/* check_internal.h - the state of one fs_check(), for the files that implement
 * it. check.c lists the invariants.
 *
 * Each table is scanned in order. What two tables say about each other goes
 * into a balance, which is examined when both are done. After the first
 * violation, all functions here do nothing. */
#ifndef FS_TREE_FSCK_CHECK_INTERNAL_H
#define FS_TREE_FSCK_CHECK_INTERNAL_H

#include "fs/tree/content/chunk.h"
#include "fs/tree/fsck/balance.h"
#include "fs/tree/fsck/subject_number.h"
#include "fs/tree/records/counters.h"
#include "fs/tree/records/key.h"
#include "fs/tree/records/ledger.h"

enum { CHECK_NUMBER_KEY_BYTES = 9, CHECK_PAIR_KEY_BYTES = 17 };

struct check {
	struct kv_reader *r;
	struct counters counters;
	struct buffer violation; /* the first one; empty: there is none */
	uint64_t subject;	 /* of that; 0: it is not known */

	struct fs_usage usage;	    /* the sums over the inodes */
	struct usage_part overhead; /* the same */
	uint64_t directory_count;   /* of those that have links */
	struct buffer empty_ids;    /* of chunks without blocks, as uint64_t */

	/* By inode. The inodes add, and the table that is named subtracts. */
	struct balance names;	       /* entries that name it */
	struct balance entries;	       /* entries in it */
	struct balance subdirectories; /* the same */
	struct balance reached;	       /* the walk from the root */
	struct balance xattrs;
	struct balance orphans;
	struct balance registered;
	struct balance stored;	    /* chunks */
	struct balance quota_names; /* entries */
	struct balance quota_tops;  /* quotas */
	/* By quota. Inodes and counted orphans add, and its record subtracts. */
	struct balance quotas;
	/* By inode. The entries add. */
	struct balance cookies;
	struct balance backlinks;
	/* By chunk. The owners add, and the blocks subtract. */
	struct balance owners;
	struct balance bytes;
	struct balance dense; /* chunks without a hole before their last byte */
};

/* --- check.c -------------------------------------------------------------- */

bool check_has_failed(const struct check *k);
/* Report a violation. Return false, which ends a scan. */
[[gnu::format(printf, 3, 4)]]
bool check_fail(struct check *k, uint64_t subject, const char *format, ...);
/* Report a violation by this record. Return false. */
bool check_fail_record(struct check *k, struct bytes key, struct bytes value,
		       const char *violation);
/* Report the violation if the balance is not even. */
void check_balance(struct check *k, const struct balance *b,
		   enum subject_kind kind, const char *violation);
void check_scan(struct check *k, struct bytes prefix, kv_visit visit,
		void *context);
void check_table(struct check *k, enum key_prefix prefix, kv_visit visit,
		 void *context);
bool check_has_key(struct check *k, enum key_prefix prefix, uint64_t number);

static inline uint64_t check_inode(uint64_t ino)
{
	return subject_make(SUBJECT_INODE, ino);
}

/* --- The steps, in their order -------------------------------------------- */

void inode_check(struct check *k);
void history_check(struct check *k);
void chunk_check(struct check *k);
void name_check(struct check *k);
void cycle_check(struct check *k);
void inode_check_totals(struct check *k);
void usage_check(struct check *k);
void quota_check(struct check *k);
void tag_check(struct check *k);
void lock_check(struct check *k);
void registration_check(struct check *k);
void run_check(struct check *k);

/* usage_check.c: add the overhead of an inode whose key is sound. */
bool usage_check_inode(struct check *k, struct bytes key, struct bytes value);
/* quota_check.c: add an inode that is sound otherwise, or a further use. */
bool quota_check_inode(struct check *k, const struct inode *inode,
		       struct bytes key);
void quota_check_add(struct check *k, uint64_t number, struct usage_part used);
/* chunk_check.c: the inode has this as its chunk n. */
bool chunk_check_owned(struct check *k, const struct inode *inode, uint64_t n,
		       const struct chunk *chunk);
/* T10 for the id of a chunk that is reported as `subject`. */
bool chunk_check_id(struct check *k, uint64_t id, uint64_t subject);
/* name_check.c: return the detail of k->names for an inode of this mode, with a
 * name in dir. */
uint64_t name_check_detail(uint32_t mode, bool is_registered, uint64_t dir);

#endif
