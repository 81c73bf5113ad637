/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a duration is read exactly and never becomes shorter, and any other text
 * is refused. */
#include <stddef.h>
#include <stdint.h>

#include "base/text/duration.h"
#include "tests/lib/unit.h"

static uint64_t ms_of(const char *text)
{
	uint64_t ms = 0;

	assert_true(duration_parse(text, &ms));
	return ms;
}

TEST(number_has_a_unit_or_means_seconds)
{
	assert_int_equal(ms_of("0"), 0);
	assert_int_equal(ms_of("010"), 10000);
	assert_int_equal(ms_of("250ms"), 250);
	assert_int_equal(ms_of("6s"), 6000);
	assert_int_equal(ms_of("5m"), 300000);
	assert_int_equal(ms_of("23h"), 82800000);
	assert_int_equal(ms_of("2d"), 172800000);
	assert_int_equal(ms_of("999999999w"), 604799999395200000);
}

TEST(unit_may_follow_a_blank_and_be_spelled_out)
{
	assert_int_equal(ms_of("5 s"), 5000);
	assert_int_equal(ms_of("30sec"), 30000);
	assert_int_equal(ms_of("1 second"), 1000);
	assert_int_equal(ms_of("2min"), 120000);
	assert_int_equal(ms_of("2 minutes"), 120000);
	assert_int_equal(ms_of("1 hour"), 3600000);
	assert_int_equal(ms_of("2days"), 172800000);
}

TEST(fraction_is_rounded_up)
{
	assert_int_equal(ms_of(".5"), 500);
	assert_int_equal(ms_of("1.250"), 1250);
	assert_int_equal(ms_of("1.5h"), 5400000);
	assert_int_equal(ms_of("0.000000000000000000000001"), 1);
}

TEST(other_text_is_refused)
{
	static const char *const texts[] = {
		"",	      ".",   "s",    "-1",  "+1",   " 1",
		"1 ",	      "1e3", "1,5",  "inf", "0x10", "1h30m",
		"1000000000", "5M",  "5 ss", "5mi"};
	uint64_t ms;

	for (size_t i = 0; i < COUNT_OF(texts); i++) {
		if (duration_parse(texts[i], &ms)) {
			fail_msg("'%s' was accepted", texts[i]);
		}
	}
}
