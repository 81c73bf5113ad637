/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: sizes are read as people type them, and anything else is refused
 * with the reason. */
#include <errno.h>
#include <stddef.h>
#include <string.h>

#include "fs/control/limit_args.h"
#include "tests/lib/unit.h"

static uint64_t size_of(const char *text)
{
	struct message_request request = {.arg_count = 2, .args = {"--bytes"}};
	struct fs_capacity wanted;
	struct buffer problem = {};

	strcpy(request.args[1], text);
	assert_int_equal(limit_args_parse(&request, &wanted, &problem), 0);
	return wanted.bytes;
}

static void assert_refused(const char *first, const char *second,
			   const char *reason)
{
	struct message_request request = {.arg_count = 2};
	struct fs_capacity wanted;
	struct buffer problem = {};

	strcpy(request.args[0], first);
	strcpy(request.args[1], second);
	assert_int_equal(limit_args_parse(&request, &wanted, &problem),
			 -EINVAL);
	assert_non_null(strstr(buffer_text(&problem), reason));
	buffer_deinit(&problem);
}

TEST(sizes_have_units_and_fractions)
{
	assert_int_equal(size_of("1048577"), 1048577);
	assert_int_equal(size_of("1024k"), 1048576);
	assert_int_equal(size_of("2Mi"), 2097152);
	assert_int_equal(size_of("1.5 GiB"), 1610612736);
	assert_int_equal(size_of("4.1MB"), 4100000);
	assert_int_equal(size_of("1T"), 1099511627776);
}

TEST(other_sizes_are_refused)
{
	const char *bad[] = {"",	  "0",
			     "G",	  "-1G",
			     "1023K",	  "1.1T",
			     "1e9",	  "nan",
			     "0x1G",	  "1,5G",
			     "1.2.3G",	  "1GG",
			     "2000000.5", "18446744073711648768"};

	for (size_t i = 0; i < COUNT_OF(bad); i++) {
		assert_refused("--bytes", bad[i], "a size from 1 MiB to 1 TiB");
	}
}

TEST(wrong_options_are_named)
{
	assert_refused("--inodes", "1MB", "a number from 16 to 16777216");
	assert_refused("--bytes=1G", "--inodes", "--inodes needs a value");
	assert_refused("--bytes=1G", "--bytes=2G", "--bytes was given twice");
	assert_refused("--byte", "1G", "no such option of limits: --byte");
}
