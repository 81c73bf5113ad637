/* SPDX-License-Identifier: Apache-2.0 */
/* storekit.h - a store on RocksDB and one in memory, side by side. A failure
 * in the kit fails the test. */
#ifndef TESTS_LIB_STOREKIT_H
#define TESTS_LIB_STOREKIT_H

#include "kv/store.h"
#include "tests/lib/memstore.h"

struct pair {
	char folder[64];
	char path[80];
	struct memdisk *disk;
	struct store *rocks;
	struct store *memory;
};

/* Open both stores again after close_stores(). */
void GIVEN_STORES(struct pair *p);
void close_stores(struct pair *p);
/* For cmocka: *state is a struct pair with two empty, open stores. */
int setup(void **state);
int teardown(void **state);
/* Both readers return the same keys and values for this scan. */
void assert_same_scan(struct kv_reader *a, struct kv_reader *b,
		      const char *from, const char *prefix);
/* Commit a batch that sets one key. */
void put_one(struct store *s, const char *key, const char *value);

#endif
