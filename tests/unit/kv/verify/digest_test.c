/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: digests are equal only for equal states, and sketches name subjects
 * that differ and no others. */
#include <stdio.h>
#include <string.h>

#include "base/status.h"
#include "kv/verify/digest.h"
#include "tests/lib/unit.h"

enum { KEYS = 20000 };

static struct state_hash a, b;

static void add(struct state_hash *h, uint64_t subject, const char *value)
{
	uint8_t key[8];

	put_be64(key, subject);
	state_hash_add(h, bytes_of(key, sizeof key), bytes_of_text(value),
		       subject);
}

/* In b, the first `changed` of `count` keys have another value. */
static void given_states(uint64_t seed, uint64_t count, uint64_t changed)
{
	a = (struct state_hash){.seed = seed};
	b = a;
	for (uint64_t i = 1; i <= count; i++) {
		add(&a, i, "old");
		add(&b, count + 1 - i,
		    count + 1 - i <= changed ? "new" : "old");
	}
}

struct found {
	bool has[KEYS + 1];
	size_t count;
	uint64_t highest;
};

static void on_found(void *context, uint64_t subject)
{
	struct found *f = context;

	f->highest = subject > f->highest ? subject : f->highest;
	if (subject <= KEYS && !f->has[subject]) {
		f->has[subject] = true;
		f->count++;
	}
}

static struct found compare(void)
{
	struct found f = {.count = 0};

	sketch_compare(&a.sketch, &b.sketch, on_found, &f);
	return f;
}

TEST(the_order_of_keys_does_not_matter)
{
	given_states(7, 1000, 0);
	assert_true(digest_equal(a.digest, b.digest));
	assert_int_equal(compare().count, 0);
}

/* Nodes of different releases compare these numbers. */
TEST(the_hash_of_level_5_stays)
{
	struct buffer encoded = {};

	given_states(7, 100, 0);
	sketch_encode(&a.sketch, &encoded);
	assert_int_equal(a.digest.low, 0xba23109cce69e77f);
	assert_int_equal(a.digest.high, 0x9b4dcd6d35bf9cbb);
	assert_int_equal(encoded.size, 7272);
	assert_int_equal(a.sketch.cells[5][2], 0xf5d03594c30c3a4);
	buffer_deinit(&encoded);
}

TEST(a_byte_that_moves_from_key_to_value_is_a_difference)
{
	given_states(7, 0, 0);
	state_hash_add(&a, bytes_of_text("ab"), bytes_of_text("c"), 1);
	state_hash_add(&b, bytes_of_text("a"), bytes_of_text("bc"), 1);
	assert_false(digest_equal(a.digest, b.digest));
}

TEST(one_changed_or_added_key_is_always_named)
{
	const uint64_t highest = (UINT64_C(1) << 60) - 1;

	for (uint64_t seed = 1; seed <= 200; seed++) {
		given_states(seed, 100, 1);
		assert_false(digest_equal(a.digest, b.digest));
		assert_int_equal(compare().highest, 1);

		given_states(seed, 100, 0);
		add(seed % 2 == 0 ? &a : &b, highest, "");
		assert_false(digest_equal(a.digest, b.digest));
		assert_int_equal(compare().highest, highest);
	}
}

TEST(several_keys_of_one_subject_are_one_difference)
{
	given_states(7, 100, 1);
	state_hash_add(&a, bytes_of_text("entry"), bytes_of_text("v"), 1);
	assert_int_equal(compare().count, 1);
	assert_int_equal(compare().highest, 1);
}

TEST(of_ten_differences_nearly_all_are_named)
{
	size_t named = 0;

	for (uint64_t seed = 1; seed <= 100; seed++) {
		given_states(seed, 100, 10);
		named += compare().count;
		assert_in_range(compare().highest, 1, 10);
	}
	assert_in_range(named, 950, 1000);
}

TEST(of_many_differences_some_are_named_and_nothing_else)
{
	given_states(7, KEYS, KEYS / 2);
	assert_in_range(compare().count, 16, 200);
	assert_in_range(compare().highest, 1, KEYS / 2);
}

TEST(a_sketch_is_decoded_as_it_was_and_nothing_else_is)
{
	struct buffer e = {};

	given_states(7, 1000, 5);
	sketch_encode(&a.sketch, &e);
	assert_int_equal(sketch_decode(buffer_bytes(&e), &b.sketch), 0);
	assert_memory_equal(&a.sketch, &b.sketch, sizeof a.sketch);

	assert_int_equal(sketch_decode(bytes_of(e.data, e.size - 1), &b.sketch),
			 STATUS_MALFORMED);
	memset(e.data, 0xff, 8);
	assert_int_equal(sketch_decode(buffer_bytes(&e), &b.sketch),
			 STATUS_MALFORMED);
	buffer_deinit(&e);
}
