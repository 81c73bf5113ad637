/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/store/read_cache.h"

#include <string.h>
#include <xxhash.h>

#include "base/limits.h"
#include "base/mem.h"
#include "base/status.h"

enum {
	/* A key and value of this size always get their slot. */
	SMALL_BYTES = 256,
	/* Larger ones, up to an inode with its content, ... */
	LARGE_BYTES = LIMIT_INLINE_BYTES + 512,
	/* ... get it while the cache holds less than this (KC2). */
	CROWDED_BYTES = 2 << 20,
};

struct cached_key {
	uint64_t generation; /* the slot is true from this one on (KC1) */
	uint16_t key_size;
	uint16_t value_size;
	bool exists;
	uint8_t data[]; /* the key, then the value */
};

void read_cache_init(struct read_cache *c)
{
	memset(c, 0, sizeof *c);
	pthread_mutex_init(&c->lock, nullptr);
}

void read_cache_deinit(struct read_cache *c)
{
	for (size_t i = 0; i < READ_CACHE_SLOTS; i++) {
		mem_free(c->slots[i]);
	}
	pthread_mutex_destroy(&c->lock);
}

/* Take the lock, and return the slot of the key. */
static struct cached_key **lock_slot(struct read_cache *c, struct bytes key)
{
	size_t i = XXH3_64bits(key.data, key.size) % READ_CACHE_SLOTS;

	pthread_mutex_lock(&c->lock);
	return &c->slots[i];
}

static bool holds(const struct cached_key *k, struct bytes key)
{
	return k != nullptr && bytes_equal(bytes_of(k->data, k->key_size), key);
}

static void evict(struct read_cache *c, struct cached_key **slot)
{
	if (*slot != nullptr) {
		c->bytes -= (size_t)(*slot)->key_size + (*slot)->value_size;
		mem_free(*slot);
		*slot = nullptr;
	}
}

static void fill(struct read_cache *c, struct cached_key **slot,
		 const struct key_change *known)
{
	size_t size = known->key.size + known->value.size;
	struct cached_key *k;

	evict(c, slot);
	if (known->key.size == 0 ||
	    size > (c->bytes < CROWDED_BYTES ? LARGE_BYTES : SMALL_BYTES)) {
		return;
	}
	k = *slot = mem_alloc(sizeof *k + size);
	k->generation = c->generation;
	k->key_size = (uint16_t)known->key.size;
	k->value_size = (uint16_t)known->value.size;
	k->exists = known->exists;
	memcpy(k->data, known->key.data, k->key_size);
	if (k->value_size > 0) {
		memcpy(k->data + k->key_size, known->value.data, k->value_size);
	}
	c->bytes += size;
}

bool read_cache_get(struct read_cache *c, uint64_t generation, struct bytes key,
		    struct buffer *value, int *rc)
{
	const struct cached_key *k = *lock_slot(c, key);
	bool is_known = holds(k, key) && k->generation <= generation;

	if (is_known) {
		*rc = k->exists ? 0 : STATUS_NOT_FOUND;
	}
	if (is_known && k->exists) {
		buffer_reset(value);
		buffer_append(value, k->data + k->key_size, k->value_size);
	}
	pthread_mutex_unlock(&c->lock);
	return is_known;
}

bool read_cache_lacks(struct read_cache *c, struct bytes key)
{
	const struct cached_key *k = *lock_slot(c, key);
	bool lacks = holds(k, key) && !k->exists;

	pthread_mutex_unlock(&c->lock);
	return lacks;
}

void read_cache_learn(struct read_cache *c, uint64_t generation,
		      struct key_change found)
{
	struct cached_key **slot;

	if (found.value.size > LARGE_BYTES) {
		return; /* the blocks of a file displace nothing */
	}
	slot = lock_slot(c, found.key);
	if (generation == c->generation) {
		fill(c, slot, &found);
	}
	pthread_mutex_unlock(&c->lock);
}

static bool update(void *context, const struct key_change *change)
{
	struct read_cache *c = context;
	struct cached_key **slot = lock_slot(c, change->key);

	if (holds(*slot, change->key)) {
		fill(c, slot, change);
	}
	pthread_mutex_unlock(&c->lock);
	return true;
}

/* Readers go on meanwhile. They cannot know the new number yet, so they add
 * nothing, and use only slots that have not been updated. */
uint64_t read_cache_advance(struct read_cache *c,
			    const struct change_table *changes)
{
	uint64_t generation;

	pthread_mutex_lock(&c->lock);
	generation = ++c->generation;
	pthread_mutex_unlock(&c->lock);
	(void)change_table_each(changes, bytes_of("", 0), update, c);
	return generation;
}
