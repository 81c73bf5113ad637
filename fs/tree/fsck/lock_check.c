/* SPDX-License-Identifier: Apache-2.0 */
/* lock_check.c - the part of fs_check() that verifies the locks. */
#include "fs/tree/fsck/check_internal.h"
#include "fs/tree/lock/dormant.h"
#include "fs/tree/lock/lock_rules.h"

struct tally {
	struct lock_summary summary;
	uint64_t count;
	size_t contended_count;
	size_t listed_count; /* of these, in the summary */
	uint64_t conflicting_ino;
};

static void count_table(void *context, struct lock_table *t)
{
	struct tally *c = context;

	c->count += lock_table_count(t);
	lock_summary_subtract(&c->summary, t);
	if (t->waiting.count > 0) {
		c->contended_count++;
		c->listed_count +=
			lock_summary_lists(&c->summary, t->ino) ? 1 : 0;
	}
	for (size_t i = 0; i < t->held.count; i++) {
		if (lock_blocker(t, &t->held.at[i]) != nullptr) {
			c->conflicting_ino = t->ino;
		}
	}
}

static const char *judge_dormant(struct check *k, const struct dormant *d)
{
	size_t count = d->intact.count + d->defeated.count;

	for (size_t i = 0; i < count; i++) {
		bool is_intact = i < d->intact.count;
		const struct fs_lock *lock =
			is_intact ? &d->intact.at[i]
				  : &d->defeated.at[i - d->intact.count];

		if (kv_session_find_kept(k->r, lock->session, 0) != 0) {
			return "DL1: the session of a dormant lock is not kept";
		}
		if (is_intact && (lock->flags & FS_LOCK_RUN)) {
			return "DL2: an armed lock is dormant and not defeated";
		}
	}
	return count == 0 ? "an empty record of dormant locks" : nullptr;
}

static bool on_dormant(void *context, struct bytes key, struct bytes value)
{
	CLEANUP(dormant_deinit) struct dormant d = {};
	const char *violation = dormant_decode(key, value, &d) == 0
					? judge_dormant(context, &d)
					: "a bad record of dormant locks";

	return violation == nullptr ||
	       check_fail_record(context, key, value, violation);
}

void lock_check(struct check *k)
{
	struct tally c = {};

	if (check_has_failed(k)) {
		return;
	}
	if (lock_summary_get(k->r, &c.summary) != 0 ||
	    lock_table_each(k->r, count_table, &c) != 0) {
		check_fail(k, 0, "a bad record of the locks");
	} else if (c.conflicting_ino != 0) {
		check_fail(k, check_inode(c.conflicting_ino),
			   "LK1: held locks conflict");
	} else if (c.count != c.summary.count ||
		   c.contended_count != c.listed_count ||
		   c.contended_count != c.summary.contended_count) {
		check_fail(k, 0, "the summary disagrees with the locks");
	} else if (!ledger_is_empty(&c.summary.accounts)) {
		check_fail(k, 0, "LL3: the accounts disagree with the locks");
	}
	lock_summary_deinit(&c.summary);
	check_table(k, KEY_DORMANT, on_dormant, k);
}
