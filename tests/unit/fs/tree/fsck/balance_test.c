/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a balance is even exactly if both sides agree, and otherwise tells a
 * number about which they do not. */
#include <stddef.h>

#include "fs/tree/fsck/balance.h"
#include "tests/lib/unit.h"

TEST(sides_may_differ_in_order_and_in_portions)
{
	struct balance b = {};

	for (uint64_t n = 0; n < 1000; n++) {
		balance_add(&b, n, 7, 3);
		balance_add(&b, 999 - n, 7, -1);
		balance_add(&b, 999 - n, 7, -2);
	}

	assert_true(balance_is_even(&b));
}

TEST(a_wrong_detail_or_amount_tells_its_number)
{
	for (uint64_t n = 1; n < 4000000000; n += n / 16 + 1) {
		struct balance detail = {}, amount = {};
		uint64_t found;

		balance_add(&detail, n, 1, 1);
		balance_add(&detail, n, 2, -1);
		balance_add(&amount, n, 0, 8 << 20);

		assert_false(balance_is_even(&detail));
		assert_true(balance_find(&detail, &found));
		assert_int_equal(found, n);
		assert_true(balance_find(&amount, &found));
		assert_int_equal(found, n);
	}
}

TEST(one_of_many_wrong_numbers_is_found)
{
	struct balance b = {};
	uint64_t found;

	for (uint64_t count = 1; count <= 200000; count++) {
		balance_add(&b, 10 * count, 0, 1);
		if (count < 100 || count % 1000 == 0) {
			assert_true(balance_find(&b, &found));
			assert_in_range(found, 10, 10 * count);
			assert_int_equal(found % 10, 0);
		}
	}
}
