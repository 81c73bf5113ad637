/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a record that is too short or of an unknown version is damaged. */
#include <stddef.h>

#include "fs/tree/records/record.h"
#include "tests/lib/unit.h"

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

TEST(a_record_of_this_version_is_read)
{
	stored[0] = RECORD_VERSION;

	assert_int_equal(read_record(2), 0);
}

TEST(one_of_no_version_or_too_short_is_damaged)
{
	stored[0] = 0;
	assert_int_equal(read_record(2), -EUCLEAN);

	stored[0] = RECORD_VERSION;
	assert_int_equal(read_record(3), -EUCLEAN);
}

TEST(so_is_one_of_a_higher_version)
{
	stored[0] = RECORD_VERSION + 1;

	assert_int_equal(read_record(2), -EUCLEAN);
}
