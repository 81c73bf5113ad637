/* SPDX-License-Identifier: Apache-2.0 */
/* An array grows to what is asked for, keeps its items, and seldom moves. */
#include <stddef.h>
#include <stdint.h>

#include "base/mem.h"
#include "tests/lib/unit.h"

TEST(appending_doubles_the_capacity)
{
	size_t capacity = 0;
	size_t *items = nullptr;

	for (size_t i = 0; i < 1000; i++) {
		items = mem_grow(items, &capacity, i + 1, sizeof *items);
		items[i] = i;
	}
	assert_int_equal(capacity, 1024);
	for (size_t i = 0; i < 1000; i++) {
		assert_int_equal(items[i], i);
	}
	mem_free(items);
}

TEST(a_large_step_gets_what_it_asks_for)
{
	size_t capacity = 0;
	char *items = mem_grow(nullptr, &capacity, 2, 1);

	items = mem_grow(items, &capacity, 100, 1);
	assert_int_equal(capacity, 100);
	assert_ptr_equal(mem_grow(items, &capacity, 3, 1), items);
	assert_int_equal(capacity, 100);
	mem_free(items);
}
