/* SPDX-License-Identifier: Apache-2.0 */
/* ledger.h - how much each user has of a resource that all share, from
 * FS_LEVEL_CONDITIONS on.
 *
 * A ledger is one record, so the user who has most is found without a scan. It
 * has room for LIMIT_ACCOUNTS users. Further ones share the account
 * LEDGER_OTHERS, so whatever is counted must remember its account.
 *
 * The caller zeroes a struct ledger first and deinits it at the end. Functions
 * return 0 or a negative errno (record.h). */
#ifndef FS_TREE_RECORDS_LEDGER_H
#define FS_TREE_RECORDS_LEDGER_H

#include "fs/tree/tree.h"

constexpr uint32_t LEDGER_OTHERS = FS_UID_UNKNOWN;

enum ledger_kind {
	LEDGER_LOCKS = 'l',	    /* lock_limits.h */
	LEDGER_ORPHANS = 'o',	    /* orphan_count.h */
	LEDGER_HISTORY = 'h',	    /* history_owner.h */
	LEDGER_REGISTRATIONS = 'v', /* registration.h */
};

/* An account whose numbers are all 0 is not stored. */
struct account {
	uint32_t uid;
	/* Locks with waiting requests, bytes, or registrations. */
	uint64_t amount;
	union {
		uint64_t waiting_count; /* LEDGER_LOCKS */
		uint64_t inode_count;	/* LEDGER_ORPHANS */
		uint64_t first_place;	/* LEDGER_HISTORY */
	};
	uint64_t horizon; /* LEDGER_HISTORY */
};

struct ledger {
	enum ledger_kind kind;
	struct account *at; /* by rising uid */
	size_t count;
	size_t capacity;
};

void ledger_deinit(struct ledger *l);
/* A ledger without a record is empty. */
[[nodiscard]] int ledger_get(struct kv_reader *r, enum ledger_kind kind,
			     struct ledger *l);
void ledger_put(struct kv_batch *b, const struct ledger *l);

/* Are all numbers of all accounts 0? */
bool ledger_is_empty(const struct ledger *l);
/* Return the account for something new of this user: the uid, or LEDGER_OTHERS
 * if there is no room for it. There is always room for root. */
uint32_t ledger_admit(const struct ledger *l, uint32_t uid);
/* Return a copy of an account. Its numbers are 0 if the ledger lacks it. */
struct account ledger_find(const struct ledger *l, uint32_t uid);
/* Return an account that may be changed, and add it if necessary. It is lent
 * until the next call. */
struct account *ledger_open(struct ledger *l, uint32_t uid);
/* Return a copy of the account with the largest amount; of equal ones, the
 * last. Its numbers are 0 if the ledger is empty. */
struct account ledger_top(const struct ledger *l);

/* A limit for all users together, with two reserves beyond it. A user who has few
 * may use the first. Root may use both, as long as its own part is within the
 * limit. */
struct ledger_limit {
	uint64_t max;
	uint64_t reserve; /* the size of each of the two */
	uint64_t few;
};

/* May all users have `count`, of which this one has own_count? */
bool ledger_fits(const struct ledger_limit *limit, uint64_t count, uint32_t uid,
		 uint64_t own_count);

#endif
