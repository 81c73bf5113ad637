/* SPDX-License-Identifier: Apache-2.0 */
/* balance.c - if one number of a bucket is wrong, the terms of all others
 * cancel. Then by_number is the sum times that number, and a division gives it.
 * by_hash confirms the result.
 *
 * The buckets form rows, each of which gets half as many numbers as the row
 * before it. So whether ten numbers are wrong or a million, some row has a
 * bucket with only one of them. All arithmetic is modulo 2^64. */
#include "fs/tree/fsck/balance.h"

#include <xxhash.h>

enum { COLUMNS = 8, ROWS = BALANCE_BUCKETS / COLUMNS };

static uint64_t hash(uint64_t value, uint64_t seed)
{
	return XXH3_64bits_withSeed(&value, sizeof value, seed);
}

static size_t bucket_of(uint64_t number_hash)
{
	int row = __builtin_ctzll(number_hash / COLUMNS |
				  UINT64_C(1) << (ROWS - 1));

	return (size_t)row * COLUMNS + number_hash % COLUMNS;
}

void balance_add(struct balance *b, uint64_t number, uint64_t detail,
		 int64_t amount)
{
	uint64_t number_hash = hash(number, 0);
	uint64_t term = (hash(detail, number_hash) | 1) * (uint64_t)amount;
	struct balance_bucket *bucket = &b->buckets[bucket_of(number_hash)];

	bucket->sum += term;
	bucket->by_number += term * number;
	bucket->by_hash += term * number_hash;
}

bool balance_is_even(const struct balance *b)
{
	for (size_t i = 0; i < BALANCE_BUCKETS; i++) {
		if (b->buckets[i].sum != 0) {
			return false;
		}
	}
	return true;
}

/* The divisor is not 0. For each factor 2 in it, the quotient lacks one of its
 * highest bits. Newton's method doubles the right bits of the inverse. */
static uint64_t divide(uint64_t dividend, uint64_t divisor)
{
	int twos = __builtin_ctzll(divisor);
	uint64_t odd = divisor >> twos;
	uint64_t inverse = odd;

	for (int bits = 3; bits < 64; bits *= 2) {
		inverse *= 2 - odd * inverse;
	}
	return (dividend >> twos) * inverse & UINT64_MAX >> twos;
}

bool balance_find(const struct balance *b, uint64_t *number)
{
	for (size_t i = 0; i < BALANCE_BUCKETS; i++) {
		const struct balance_bucket *bucket = &b->buckets[i];

		if (bucket->sum != 0) {
			*number = divide(bucket->by_number, bucket->sum);
			if (bucket->sum * hash(*number, 0) == bucket->by_hash) {
				return true;
			}
		}
	}
	return false;
}
