/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: times and sizes are printed in their released forms. */
#include <stddef.h>
#include <stdint.h>

#include "base/text/format.h"
#include "tests/lib/unit.h"

TEST(times_are_in_utc)
{
	char text[FORMAT_TIME_BYTES];

	assert_string_equal(format_time(text, -1), "1969-12-31T23:59:59Z");
	assert_string_equal(format_time(text, 1772373900),
			    "2026-03-01T14:05:00Z");
	assert_string_equal(format_time_ns(text, 1772373900007999999),
			    "2026-03-01T14:05:00.007Z");
	assert_string_equal(format_time_ns(text, UINT64_MAX),
			    "2554-07-21T23:34:33.709Z");
}

static void assert_size(uint64_t bytes, const char *expected)
{
	struct buffer out = {};

	format_size(&out, bytes, FORMAT_SIZE_SHORT);
	buffer_printf(&out, ", ");
	format_size(&out, bytes, FORMAT_SIZE_FIXED);
	assert_string_equal(buffer_text(&out), expected);
	buffer_deinit(&out);
}

TEST(sizes_have_the_largest_unit_that_fits)
{
	assert_size(0, "0 B, 0.0 KiB");
	assert_size(1023, "1023 B, 1.0 KiB");
	assert_size(1025, "1.001 KiB, 1.0 KiB");
	assert_size(1 << 20, "1 MiB, 1.0 MiB");
	assert_size(3 << 29, "1.5 GiB, 1.5 GiB");
	assert_size(UINT64_MAX, "16 EiB, 16.0 EiB");
}
