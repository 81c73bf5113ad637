/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: background writes pause only while an urgent write is late. */
#include <stddef.h>
#include <stdint.h>

#include "base/os/disk_priority.h"
#include "tests/lib/unit.h"

TEST(a_late_write_has_priority_until_it_ends)
{
	disk_priority_begin();
	assert_false(disk_priority_is_claimed(1000));
	assert_false(disk_priority_is_claimed(1399));
	assert_true(disk_priority_is_claimed(1400));
	disk_priority_end();
	assert_false(disk_priority_is_claimed(1400));
}

TEST(a_stalled_write_loses_its_priority)
{
	disk_priority_begin();
	assert_false(disk_priority_is_claimed(1000));
	assert_true(disk_priority_is_claimed(3999));
	assert_false(disk_priority_is_claimed(4000));
	disk_priority_end();
}
