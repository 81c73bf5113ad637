/* SPDX-License-Identifier: Apache-2.0 */
/* lock_record.h - the locks of one file in memory, and their records.
 *
 * All locks of a file are one record, which is rewritten at each change. A key
 * for each lock would leave a deleted key for each unlock, and every later scan
 * would have to step over these. One more record, the summary, counts all locks
 * and lists the files for which requests wait. Neither exists without locks.
 *
 * The caller zeroes each struct first and deinits it at the end. Functions
 * return 0 or a negative errno (record.h). */
#ifndef FS_TREE_LOCK_LOCK_RECORD_H
#define FS_TREE_LOCK_LOCK_RECORD_H

#include "fs/tree/lock/lock.h"
#include "fs/tree/records/ledger.h"

struct lock_list {
	struct fs_lock *at;
	size_t count;
	size_t capacity;
};

void lock_list_add(struct lock_list *list, struct fs_lock lock);
/* Remove the locks whose type was set to FS_UNLOCKED. The order stays. */
void lock_list_compact(struct lock_list *list);
/* Decode a record with two lists, which has not been checked yet, into empty
 * lists. */
[[nodiscard]] int lock_lists_decode(struct bytes value, struct lock_list *first,
				    struct lock_list *second);
/* Stage such a record, or remove it if both lists are empty. */
void lock_lists_put(struct kv_batch *b, struct bytes key,
		    const struct lock_list *first,
		    const struct lock_list *second);

struct lock_table {
	uint64_t ino;
	struct lock_list held;
	struct lock_list waiting; /* oldest first */
	struct lock_list granted; /* copies of all grants since it was read */
	size_t stored_count;	  /* of both lists, when they were read */
	struct ledger stored_accounts; /* their part of the summary's */
};

size_t lock_table_count(const struct lock_table *t);
void lock_table_deinit(struct lock_table *t);
/* Read the table of ino. It is empty if the file has no locks. */
[[nodiscard]] int lock_table_get(struct kv_reader *r, uint64_t ino,
				 struct lock_table *t);
/* Visit the table of each file that has locks. It is borrowed for the call, and
 * may be changed in memory. */
[[nodiscard]] int lock_table_each(struct kv_reader *r,
				  void (*visit)(void *context,
						struct lock_table *t),
				  void *context);

struct lock_summary {
	uint64_t count;
	uint64_t *contended; /* inode numbers */
	size_t contended_count;
	size_t contended_capacity;
	struct ledger
		accounts; /* each user's locks and waiting requests (lock_limits.h, LL3) */
};

void lock_summary_deinit(struct lock_summary *s);
[[nodiscard]] int lock_summary_get(struct kv_reader *r, struct lock_summary *s);
bool lock_summary_lists(const struct lock_summary *s, uint64_t ino);
/* Subtract the table, as it was read, from s->accounts. */
void lock_summary_subtract(struct lock_summary *s, const struct lock_table *t);
/* Stage the table and account for it in s, which the caller stages last. */
void lock_table_put(struct kv_batch *b, const struct lock_table *t,
		    struct lock_summary *s);
void lock_summary_put(struct kv_batch *b, const struct lock_summary *s);

/* Decode one lock from the front of *rest, and advance that. False: the bytes
 * are no valid lock. */
[[nodiscard]] bool lock_decode(struct bytes *rest, struct fs_lock *lock);

#endif
