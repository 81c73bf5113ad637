/* SPDX-License-Identifier: Apache-2.0 */
/* read_cache.h - the small values that were lately read from RocksDB, and the keys
 * that it does not have.
 *
 * Nearly every request reads the same few keys: a directory, an inode, the limits.
 * A look-up here costs a fraction of one in RocksDB. Each key has one possible
 * slot. Any thread may call these functions.
 *
 * The successive states of the database are numbered as generations.
 *
 *   KC1  A slot is true from the generation that it names to the newest one. So it
 *        also serves views, unless they are older.
 *   KC2  The cache takes at most about 4 MiB. */
#ifndef KV_STORE_READ_CACHE_H
#define KV_STORE_READ_CACHE_H

#include <pthread.h>

#include "kv/store/change_table.h"

enum { READ_CACHE_SLOTS = 8192 };

struct read_cache {
	pthread_mutex_t lock; /* for all below */
	uint64_t generation;  /* the newest */
	size_t bytes;
	struct cached_key *slots[READ_CACHE_SLOTS];
};

void read_cache_init(struct read_cache *c);
void read_cache_deinit(struct read_cache *c);

/* Return false if the cache does not know the key in this generation. Otherwise *rc
 * and value are as for kv_get(). */
bool read_cache_get(struct read_cache *c, uint64_t generation, struct bytes key,
		    struct buffer *value, int *rc);
/* Is the key known to be absent in the newest generation? */
bool read_cache_lacks(struct read_cache *c, struct bytes key);
/* Remember what a read of this generation has found, if that is the newest. */
void read_cache_learn(struct read_cache *c, uint64_t generation,
		      struct key_change found);
/* The changes were written to the database. Return the number of the generation
 * that begins with that. One thread at a time. */
uint64_t read_cache_advance(struct read_cache *c,
			    const struct change_table *changes);

#endif
