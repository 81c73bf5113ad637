/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a kind of line that a user can cause is logged only a few times in each
 * period, and does not silence other kinds. */
#include <stddef.h>
#include <stdint.h>

#include "base/log_limit.h"
#include "tests/lib/unit.h"

TEST(a_flood_is_cut_until_the_next_period)
{
	struct log_limit flood = {}, other = {};
	unsigned count = 0;

	for (uint64_t now_ms = 0; now_ms < 600000; now_ms += 100) {
		count += log_limit_warn(&flood, now_ms, "flood");
	}

	assert_int_equal(count, 10);
	assert_true(log_limit_warn(&other, 599999, "other"));
	assert_true(log_limit_warn(&flood, 600000, "flood"));
}
