/* SPDX-License-Identifier: Apache-2.0 */
/* balance.h - compares two large sets of facts in a fixed amount of memory.
 *
 * A fact is about a number, such as an inode, and has a detail and an amount.
 * One side adds its facts and the other subtracts them, in any order. Only sums
 * of hashes are kept. Sides that agree always leave zeros. Sides that disagree
 * do so with a probability of about 2^-64, or 2^-40 if only an amount differs.
 *
 * A balance begins as all zeros. */
#ifndef FS_TREE_FSCK_BALANCE_H
#define FS_TREE_FSCK_BALANCE_H

#include <stdint.h>

enum { BALANCE_BUCKETS = 256 };

struct balance {
	struct balance_bucket {
		uint64_t sum;
		uint64_t by_number; /* each term multiplied by its number */
		uint64_t by_hash;   /* ... by the hash of its number */
	} buckets[BALANCE_BUCKETS];
};

/* A negative amount subtracts. */
void balance_add(struct balance *b, uint64_t number, uint64_t detail,
		 int64_t amount);
bool balance_is_even(const struct balance *b);
/* Find a number about which the sides disagree. However many there are, this
 * seldom fails. */
bool balance_find(const struct balance *b, uint64_t *number);

#endif
