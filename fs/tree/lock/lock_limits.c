/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/tree/lock/lock_limits.h"

#include <errno.h>

static const struct ledger_limit of_tree = {LIMIT_LOCKS, LIMIT_LOCKS_RESERVE,
					    LIMIT_LOCKS_FEW};
static const struct ledger_limit of_file = {
	LIMIT_FILE_LOCKS, LIMIT_FILE_LOCKS_RESERVE, LIMIT_FILE_LOCKS_FEW};
static const struct ledger_limit of_contended = {
	LIMIT_CONTENDED_FILES, LIMIT_CONTENDED_FILES_RESERVE, LIMIT_LOCKS_FEW};

/* count and own_count include the request. user is nullptr if it may use no
 * reserve. */
static bool fits(const struct ledger_limit *limit, uint64_t count,
		 const struct fs_lock *user, uint64_t own_count)
{
	return user != nullptr ? ledger_fits(limit, count, user->uid, own_count)
			       : count <= limit->max;
}

static uint64_t count_own(const struct lock_list *list, uint32_t uid)
{
	uint64_t count = 0;

	for (size_t i = 0; i < list->count; i++) {
		count += list->at[i].has_account && list->at[i].uid == uid;
	}
	return count;
}

/* A later grant is not refused, although it may split up to two locks. A request
 * that only splits the lock of another user, through a shared descriptor, gets
 * no reserve: its own count would never rise. */
int lock_limits_check_count(const struct lock_table *t,
			    const struct lock_summary *s,
			    const struct fs_lock *request)
{
	uint32_t uid = request->uid;
	size_t count = lock_table_count(t);
	uint64_t had = ledger_find(&t->stored_accounts, uid).amount;
	uint64_t has = count_own(&t->held, uid) + count_own(&t->waiting, uid);
	const struct fs_lock *user = has > had ? request : nullptr;

	if (count <= t->stored_count) {
		return 0;
	}
	return fits(&of_file, count, user, has) &&
			       fits(&of_tree,
				    s->count + count - t->stored_count, user,
				    ledger_find(&s->accounts, uid).amount -
					    had + has)
		       ? 0
		       : -ENOLCK;
}

int lock_limits_check_wait(const struct lock_table *t,
			   const struct lock_summary *s,
			   const struct fs_lock *request)
{
	struct account own = ledger_find(&s->accounts, request->uid);

	if (t->waiting.count > 0 ||
	    fits(&of_contended, s->contended_count + 1,
		 request->has_account ? request : nullptr,
		 own.waiting_count + 1)) {
		return 0;
	}
	return -ENOLCK;
}

bool lock_limits_hold(uint64_t file_count, uint64_t tree_count)
{
	return file_count <= of_file.max + 2 * of_file.reserve &&
	       tree_count <= of_tree.max + 2 * of_tree.reserve;
}
