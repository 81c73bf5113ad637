/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: background writes pause only while an urgent write is late. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/os/disk_priority.h"

static void a_late_write_has_priority_until_it_ends(void **)
{
	disk_priority_begin();
	assert_false(disk_priority_is_claimed(1000));
	assert_false(disk_priority_is_claimed(1399));
	assert_true(disk_priority_is_claimed(1400));
	disk_priority_end();
	assert_false(disk_priority_is_claimed(1400));
}

static void a_stalled_write_loses_its_priority(void **)
{
	disk_priority_begin();
	assert_false(disk_priority_is_claimed(1000));
	assert_true(disk_priority_is_claimed(3999));
	assert_false(disk_priority_is_claimed(4000));
	disk_priority_end();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_late_write_has_priority_until_it_ends),
		cmocka_unit_test(a_stalled_write_loses_its_priority),
	};

	return cmocka_run_group_tests_name("base/os/disk_priority", tests,
					   nullptr, nullptr);
}
