/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the sizes of recent entries are known. Older entries count as
 * large. */
#include <stddef.h>
#include <stdint.h>

#include "raft/core/sizes.h"
#include "tests/lib/unit.h"

static struct sizes z;

TEST(what_is_unknown_counts_as_the_largest)
{
	sizes_init(&z, 3);
	sizes_append(&z, 4, 10);
	sizes_append(&z, 5, 20);

	assert_int_equal(sizes_at(&z, 3), LIMIT_ENTRY_BYTES);
	assert_int_equal(sizes_at(&z, 4), 10);
	assert_int_equal(sizes_sum(&z, 3, 5), 30);
	assert_int_equal(sizes_sum(&z, 2, 5), LIMIT_ENTRY_BYTES + 30);
	assert_int_equal(sizes_sum(&z, 1, 2), LIMIT_ENTRY_BYTES);
	assert_int_equal(sizes_sum(&z, 5, 5), 0);
}

TEST(the_ring_forgets_the_oldest)
{
	raft_index i;

	sizes_init(&z, 0);
	for (i = 1; i <= SIZES_MAX + 2; i++) {
		sizes_append(&z, i, 1);
	}

	assert_int_equal(sizes_at(&z, 2), LIMIT_ENTRY_BYTES);
	assert_int_equal(sizes_at(&z, 3), 1);
	assert_int_equal(sizes_sum(&z, 2, SIZES_MAX + 2), SIZES_MAX);
}

/* After a truncation a slot may hold the size of an entry that is gone. */
TEST(a_forgotten_size_stays_forgotten)
{
	raft_index i;

	sizes_init(&z, 0);
	for (i = 1; i <= SIZES_MAX + 5; i++) {
		sizes_append(&z, i, 7);
	}
	sizes_append(&z, 100, 9);

	assert_int_equal(sizes_at(&z, 5), LIMIT_ENTRY_BYTES);
	assert_int_equal(sizes_at(&z, 100), 9);
}

TEST(a_lent_ring_keeps_the_known_sizes_and_takes_more)
{
	static uint32_t memory[2 * SIZES_MAX];
	static struct sizes moved;
	uint32_t i;

	for (i = 1; i <= 100000; i++) {
		sizes_append(&moved, i, i);
	}
	sizes_move(&moved, (struct raft_size_ring){memory, COUNT_OF(memory)});
	for (; i <= 165536; i++) {
		sizes_append(&moved, i, i);
	}

	assert_int_equal(sizes_at(&moved, 34464), LIMIT_ENTRY_BYTES);
	for (i = 34465; i <= 165536; i++) {
		assert_int_equal(sizes_at(&moved, i), i);
	}
}
