/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/tools/mutation.h"

#include <string.h>

enum { CLASSES = 1 << 16, EXTRA_BYTES_MAX = 700 };

/* SplitMix64 */
static uint64_t below(uint64_t *random, uint64_t bound)
{
	uint64_t z = *random += 0x9e3779b97f4a7c15ULL;

	z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9ULL;
	z = (z ^ z >> 27) * 0x94d049bb133111ebULL;
	return (z ^ z >> 31) % bound;
}

/* --- Choosing a key ------------------------------------------------------- */

/* Keys that begin with a number have a zero as their second byte. The others
 * name a table with it, or have only one byte. */
static unsigned class_of(struct bytes key)
{
	return (unsigned)key.data[0] << 8 | (key.size > 1 ? key.data[1] : 255);
}

struct choice {
	struct mutation *m;
	uint64_t *random;
	unsigned class;
	uint64_t class_count;
	uint64_t key_count; /* of the chosen class; 0: it has ended */
};

/* This is reservoir sampling, of the classes and within the chosen one. */
static bool consider(void *context, struct bytes key, struct bytes value)
{
	struct choice *c = context;

	if (class_of(key) != c->class) {
		c->class = class_of(key);
		c->key_count = below(c->random, ++c->class_count) == 0;
	}
	if (c->key_count > 0 && below(c->random, c->key_count++) == 0) {
		buffer_reset(&c->m->key);
		buffer_append_bytes(&c->m->key, key);
		buffer_reset(&c->m->value);
		buffer_append_bytes(&c->m->value, value);
	}
	return true;
}

/* --- Changing bytes ------------------------------------------------------- */

static void extend(struct buffer *b, uint64_t *random)
{
	size_t count =
		1 + below(random, below(random, 2) ? 8 : EXTRA_BYTES_MAX);

	memset(buffer_reserve(b, count), (int)below(random, 256), count);
	buffer_grow(b, count);
}

/* Most fields of records are aligned numbers within the first 100 bytes. */
static void set_number(struct buffer *b, size_t pos, uint64_t *random)
{
	size_t size = below(random, 2) ? 4 : 8;
	uint64_t numbers[] = {0, 0, 1, UINT64_MAX, below(random, 100)};
	uint8_t number[8];

	put_le64(number, numbers[below(random, COUNT_OF(numbers))]);
	pos -= pos % size;
	memcpy(b->data + pos, number,
	       b->size - pos < size ? b->size - pos : size);
}

static void spoil(struct buffer *b, uint64_t *random)
{
	uint64_t way = b->size == 0 ? 0 : below(random, 10);
	size_t reach = b->size > 100 && below(random, 4) > 0 ? 100 : b->size;
	size_t pos = b->size == 0 ? 0 : below(random, reach);

	if (way == 0) {
		extend(b, random);
	} else if (way == 1) {
		b->size = pos;
	} else if (way < 6) {
		set_number(b, pos, random);
	} else {
		b->data[pos] ^= (uint8_t)(1 << below(random, 8));
	}
}

/* Half of the new keys are neighbors of the old one, so that they are read. */
static void spoil_key(struct buffer *key, uint64_t *random)
{
	if (below(random, 2) == 0) {
		key->data[key->size - 1] += (uint8_t)(1 + below(random, 16));
	} else {
		spoil(key, random);
	}
	if (key->size == 0) {
		extend(key, random);
	}
}

static bool changes_state(const struct mutation *m, struct kv_reader *r)
{
	struct buffer value = {};
	int rc = kv_get(r, buffer_bytes(&m->key), &value);
	bool differs =
		!bytes_equal(buffer_bytes(&value), buffer_bytes(&m->value));

	CHECK(rc == 0 || rc == STATUS_NOT_FOUND);
	buffer_deinit(&value);
	return m->kind == MUTATION_ADD ? rc != 0 : differs;
}

void mutation_draw(struct mutation *m, struct kv_reader *r,
		   enum mutation_kind kind, uint64_t seed)
{
	struct choice c = {.m = m, .random = &seed, .class = CLASSES};
	struct bytes all = bytes_of("", 0);

	*m = (struct mutation){.kind = kind};
	CHECK(kv_scan(r, all, all, consider, &c) == 0 && m->key.size > 0);
	while (kind != MUTATION_REMOVE && !changes_state(m, r)) {
		if (kind == MUTATION_ADD) {
			spoil_key(&m->key, &seed);
		} else {
			spoil(&m->value, &seed);
		}
	}
}

void mutation_deinit(struct mutation *m)
{
	buffer_deinit(&m->key);
	buffer_deinit(&m->value);
}

void mutation_stage(const struct mutation *m, struct kv_batch *b)
{
	if (m->kind == MUTATION_REMOVE) {
		kv_remove(b, buffer_bytes(&m->key));
	} else {
		kv_put(b, buffer_bytes(&m->key), buffer_bytes(&m->value));
	}
}

static void append_hex(struct buffer *out, const struct buffer *data)
{
	buffer_printf(out, " ");
	for (size_t i = 0; i < data->size; i++) {
		buffer_printf(out, "%02x", data->data[i]);
	}
}

void mutation_describe(const struct mutation *m, struct buffer *out)
{
	static const char *const names[] = {"change", "remove", "add"};

	buffer_printf(out, "%s", names[m->kind]);
	append_hex(out, &m->key);
	if (m->kind != MUTATION_REMOVE) {
		append_hex(out, &m->value);
	}
}
