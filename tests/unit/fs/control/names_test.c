/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: names are printed sorted and unchanged, but cannot send control
 * sequences to a terminal. */
#include <stddef.h>
#include <stdint.h>

#include "fs/control/names.h"
#include "tests/lib/unit.h"

static void assert_printed(const char *names, size_t size,
			   enum names_style style, const char *expected,
			   size_t expected_size)
{
	struct buffer out = {};

	names_print(bytes_of(names, size), style, &out);
	assert_int_equal(out.size, expected_size);
	assert_true(bytes_equal(buffer_bytes(&out),
				bytes_of(expected, expected_size)));
	buffer_deinit(&out);
}

#define PRINTED(names, style, expected)                                        \
	assert_printed(names, sizeof(names), style, expected,                  \
		       sizeof(expected) - 1)

TEST(names_are_sorted_a_line_each)
{
	PRINTED("b\0ab\0a", NAMES_LINES, "a\nab\nb\n");
	PRINTED("b\0ab\0a", NAMES_TERMINAL, "a\nab\nb\n");
	PRINTED("b\0ab\0a", NAMES_NUL, "a\0ab\0b\0");
	assert_printed("", 0, NAMES_LINES, "", 0);
}

TEST(a_program_gets_them_as_they_are)
{
	PRINTED("two\nlines\0c:\\d", NAMES_LINES, "c:\\d\ntwo\nlines\n");
	PRINTED("two\nlines\0c:\\d", NAMES_NUL, "c:\\d\0two\nlines\0");
}

TEST(a_terminal_is_not_steered)
{
	PRINTED("two\nlines", NAMES_TERMINAL, "two\\nlines\n");
	PRINTED("\a\b\t\v\f\r", NAMES_TERMINAL, "\\a\\b\\t\\v\\f\\r\n");
	PRINTED("\33[2Jx\177", NAMES_TERMINAL, "\\033[2Jx\\177\n");
	PRINTED("c:\\d", NAMES_TERMINAL, "c:\\\\d\n");
	PRINTED("x\302\2332J", NAMES_TERMINAL, "x\\302\\2332J\n");
}

TEST(only_valid_utf8_reaches_a_terminal)
{
	PRINTED("\302\240\303\274\342\202\254\360\237\224\221", NAMES_TERMINAL,
		"\302\240\303\274\342\202\254\360\237\224\221\n");
	PRINTED("\303\274\2332J", NAMES_TERMINAL, "\303\274\\2332J\n");
	PRINTED("\342\233x", NAMES_TERMINAL, "\\342\\233x\n");
	PRINTED("overlong \300\233", NAMES_TERMINAL, "overlong \\300\\233\n");
	PRINTED("cut \302", NAMES_TERMINAL, "cut \\302\n");
}
