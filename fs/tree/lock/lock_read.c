/* SPDX-License-Identifier: Apache-2.0 */
/* lock_read.c - the functions of lock.h that read.
 *
 * They show the locks of an owner merged (lock_rules.h, LK4). */
#include <stdlib.h>

#include "fs/tree/lock/lock_rules.h"

static int by_first_byte(const void *a, const void *b)
{
	const struct fs_lock *x = a;
	const struct fs_lock *y = b;

	return (x->first > y->first) - (x->first < y->first);
}

static bool continues(const struct fs_lock *lower, const struct fs_lock *upper)
{
	return lock_same_owner(lower, upper) && lower->type == upper->type &&
	       lower->last + 1 == upper->first;
}

/* Adjacent ranges that a process has locked through different handles are
 * stored apart, but they are one lock. Return all of it. */
static struct fs_lock whole_of(struct lock_list *held, struct fs_lock lock)
{
	qsort(held->at, held->count, sizeof *held->at, by_first_byte);
	for (size_t i = 0; i < held->count; i++) {
		const struct fs_lock *upper = &held->at[i];
		const struct fs_lock *lower = &held->at[held->count - 1 - i];

		if (continues(&lock, upper)) {
			lock.last = upper->last;
		}
		if (continues(lower, &lock)) {
			lock.first = lower->first;
		}
	}
	return lock;
}

/* Like Linux, report the lowest conflicting range of one owner. */
static struct fs_lock lowest_of(struct lock_table *t, struct fs_lock owner,
				const struct fs_lock *wanted)
{
	struct fs_lock lowest = {.first = UINT64_MAX};

	lock_merge(t, &owner);
	for (size_t i = 0; i < t->held.count; i++) {
		const struct fs_lock *held = &t->held.at[i];

		if (lock_same_owner(held, &owner) &&
		    lock_conflicts(held, wanted) &&
		    held->first < lowest.first) {
			lowest = *held;
		}
	}
	return whole_of(&t->held, lowest);
}

int fs_lock_test(struct kv_reader *r, uint64_t ino,
		 const struct fs_lock *wanted, struct fs_lock *found)
{
	CLEANUP(lock_table_deinit) struct lock_table table = {};
	int rc = lock_table_get(r, ino, &table);
	const struct fs_lock *blocker = lock_blocker(&table, wanted);

	*found = (struct fs_lock){.type = FS_UNLOCKED};
	if (rc == 0 && blocker != nullptr) {
		*found = lowest_of(&table, *blocker, wanted);
	}
	if ((found->flags & FS_LOCK_ONE_NODE) &&
	    found->session != wanted->session) {
		found->type = FS_EXCLUSIVE; /* as other nodes see it */
	}
	return rc;
}

int fs_lock_waits(struct kv_reader *r, uint64_t ino, fs_lock_visit visit,
		  void *context)
{
	CLEANUP(lock_table_deinit) struct lock_table table = {};
	int rc = lock_table_get(r, ino, &table);

	for (size_t i = 0; i < table.waiting.count && rc == 0; i++) {
		visit(context, ino, &table.waiting.at[i], true);
	}
	return rc;
}

struct listing {
	fs_lock_visit visit;
	void *context;
};

static void merge_all(struct lock_table *t)
{
	for (size_t i = 0; i < t->held.count;) {
		if (t->held.at[i].ticket != 0) {
			struct fs_lock owner = t->held.at[i];

			lock_merge(t, &owner);
			i = 0; /* the locks have moved */
		} else {
			i++;
		}
	}
}

static void list_table(void *context, struct lock_table *t)
{
	const struct listing *l = context;

	merge_all(t);
	for (size_t i = 0; i < t->held.count; i++) {
		l->visit(l->context, t->ino, &t->held.at[i], false);
	}
	for (size_t i = 0; i < t->waiting.count; i++) {
		l->visit(l->context, t->ino, &t->waiting.at[i], true);
	}
}

int fs_locks(struct kv_reader *r, fs_lock_visit visit, void *context)
{
	struct listing l = {visit, context};

	return lock_table_each(r, list_table, &l);
}

int fs_locks_of(struct kv_reader *r, uint64_t ino, fs_lock_visit visit,
		void *context)
{
	CLEANUP(lock_table_deinit) struct lock_table table = {};
	int rc = lock_table_get(r, ino, &table);

	if (rc == 0) {
		list_table(&(struct listing){visit, context}, &table);
	}
	return rc;
}
