/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/verify/digest.h"

#include <string.h>
#include <xxhash.h>

#include "base/status.h"

/* --- Arithmetic modulo 2^61 - 1 ------------------------------------------- */

static const uint64_t prime = (UINT64_C(1) << 61) - 1;

static uint64_t add(uint64_t a, uint64_t b)
{
	return (a + b) % prime;
}

static uint64_t subtract(uint64_t a, uint64_t b)
{
	return add(a, prime - b);
}

static uint64_t multiply(uint64_t a, uint64_t b)
{
	__extension__ unsigned __int128 product = (unsigned __int128)a * b;

	return add((uint64_t)product & prime, (uint64_t)(product >> 61));
}

/* By Fermat's little theorem, 1/b is b^(prime - 2). */
static uint64_t divide(uint64_t a, uint64_t b)
{
	for (uint64_t exponent = prime - 2; exponent > 0; exponent >>= 1) {
		a = (exponent & 1) != 0 ? multiply(a, b) : a;
		b = multiply(b, b);
	}
	return a;
}

/* --- Hashing -------------------------------------------------------------- */

static size_t cell_of(uint64_t subject, uint64_t seed, unsigned choice)
{
	uint8_t bytes[9] = {[8] = (uint8_t)choice};
	uint64_t hash;
	size_t tier;

	put_le64(bytes, subject);
	hash = XXH3_64bits_withSeed(bytes, sizeof bytes, seed);
	tier = (size_t)__builtin_ctzll(hash | 1 << (SKETCH_TIERS - 1));
	return (tier * SKETCH_CHOICES + choice) * SKETCH_SLOTS +
	       (hash >> 32) % SKETCH_SLOTS;
}

void state_hash_add(struct state_hash *h, struct bytes key, struct bytes value,
		    uint64_t subject)
{
	XXH128_hash_t hash = XXH3_128bits_withSeed(
		value.data, value.size,
		XXH3_64bits_withSeed(key.data, key.size, h->seed));
	uint64_t terms[3] = {hash.low64 % prime};

	CHECK(subject < prime);
	h->digest.low += hash.low64;
	h->digest.high += hash.high64;
	terms[1] = multiply(terms[0], subject);
	terms[2] = multiply(terms[1], subject);
	for (unsigned choice = 0; choice < SKETCH_CHOICES; choice++) {
		uint64_t *sums =
			h->sketch.cells[cell_of(subject, h->seed, choice)];

		for (size_t i = 0; i < 3; i++) {
			sums[i] = add(sums[i], terms[i]);
		}
	}
}

/* --- Sketches ------------------------------------------------------------- */

static bool is_empty(const uint64_t sums[3])
{
	return (sums[0] | sums[1] | sums[2]) == 0;
}

void sketch_encode(const struct sketch *s, struct buffer *out)
{
	size_t count = SKETCH_CELLS;

	while (count > 1 && is_empty(s->cells[count - 1])) {
		count--;
	}
	for (size_t i = 0; i < 3 * count; i++) {
		put_le64(buffer_reserve(out, 8), s->cells[i / 3][i % 3]);
		buffer_grow(out, 8);
	}
}

int sketch_decode(struct bytes encoded, struct sketch *s)
{
	if (encoded.size == 0 || encoded.size > SKETCH_BYTES ||
	    encoded.size % SKETCH_CELL_BYTES != 0) {
		return STATUS_MALFORMED;
	}
	memset(s, 0, sizeof *s);
	for (size_t i = 0; i < encoded.size / 8; i++) {
		uint64_t sum = get_le64(encoded.data + 8 * i);

		if (sum >= prime) {
			return STATUS_MALFORMED;
		}
		s->cells[i / 3][i % 3] = sum;
	}
	return 0;
}

void sketch_compare(const struct sketch *a, const struct sketch *b,
		    void (*found)(void *context, uint64_t subject),
		    void *context)
{
	for (size_t cell = 0; cell < SKETCH_CELLS; cell++) {
		uint64_t d[3];

		for (size_t i = 0; i < 3; i++) {
			d[i] = subtract(a->cells[cell][i], b->cells[cell][i]);
		}
		if (d[0] != 0 && multiply(d[0], d[2]) == multiply(d[1], d[1])) {
			found(context, divide(d[1], d[0]));
		}
	}
}
