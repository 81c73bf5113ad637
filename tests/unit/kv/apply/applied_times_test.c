/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the time that is found for an index is never before it was applied, and
 * at most one step later, as far back as the span. */
#include <stddef.h>

#include "kv/apply/applied_times.h"
#include "tests/lib/unit.h"

static struct applied_times times;

static int set_up(void **)
{
	times = (struct applied_times){};
	return 0;
}

TEST_WITH(an_index_counts_from_the_first_sample_that_has_it, set_up, nullptr)
{
	assert_true(applied_times_find(&times, 1) == UINT64_MAX);
	applied_times_add(&times, 5, 1000);
	applied_times_add(&times, 5, 1100);
	applied_times_add(&times, 9, 1200);
	applied_times_add(&times, 9, 90000);
	assert_int_equal(applied_times_find(&times, 1), 1000);
	assert_int_equal(applied_times_find(&times, 5), 1000);
	assert_int_equal(applied_times_find(&times, 6), 1200);
	assert_true(applied_times_find(&times, 10) == UINT64_MAX);
}

/* The entry i is applied at i tenths of a second. */
TEST_WITH(a_busy_node_remembers_hours, set_up, nullptr)
{
	const uint64_t last = 4ULL * 36000;

	for (uint64_t i = 1; i <= last; i++) {
		applied_times_add(&times, i, i * 100);
	}
	for (uint64_t age = 0; age <= APPLIED_TIMES_SPAN_MS / 100; age++) {
		uint64_t applied_ms = (last - age) * 100;

		assert_in_range(applied_times_find(&times, last - age),
				applied_ms,
				applied_ms + (age < 1000 ? 0 : 10000));
	}
	assert_in_range(applied_times_find(&times, 1), 100,
			last * 100 - APPLIED_TIMES_SPAN_MS);
}
