/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a record that is too short or of an unknown version is damaged. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "fs/tree/records/record.h"

static uint8_t stored[2];

static int get_stored(struct kv_reader *, struct bytes, struct buffer *value)
{
	buffer_reset(value);
	buffer_append(value, stored, sizeof stored);
	return 0;
}

static int read_record(size_t size_min)
{
	static const struct kv_reader_ops ops = {.get = get_stored};
	struct kv_reader reader = {&ops};
	struct buffer value = {};
	int rc = record_get(&reader, bytes_of("i", 1), size_min, &value,
			    -ENOENT);

	buffer_deinit(&value);
	return rc;
}

static void a_record_of_this_version_is_read(void **)
{
	stored[0] = RECORD_VERSION;

	assert_int_equal(read_record(2), 0);
}

static void one_of_no_version_or_too_short_is_damaged(void **)
{
	stored[0] = 0;
	assert_int_equal(read_record(2), -EUCLEAN);

	stored[0] = RECORD_VERSION;
	assert_int_equal(read_record(3), -EUCLEAN);
}

static void so_is_one_of_a_higher_version(void **)
{
	stored[0] = RECORD_VERSION + 1;

	assert_int_equal(read_record(2), -EUCLEAN);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_record_of_this_version_is_read),
		cmocka_unit_test(one_of_no_version_or_too_short_is_damaged),
		cmocka_unit_test(so_is_one_of_a_higher_version),
	};
	return cmocka_run_group_tests_name("fs/tree/records/record", tests,
					   nullptr, nullptr);
}
