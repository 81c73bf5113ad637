/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: no text can steer a terminal, or reverse or break a line. All other
 * characters stay as they are, unless a flag says otherwise. */
#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#include "base/text/escape.h"
#include "tests/lib/unit.h"

static void assert_escaped(const char *text, unsigned flags,
			   const char *expected)
{
	struct buffer out = {};

	escape_append(&out, bytes_of_text(text), flags);
	assert_string_equal(buffer_text(&out), expected);
	buffer_deinit(&out);
}

TEST(each_flag_has_its_effect)
{
	const char *text = "a b\\\n\33\303\274";

	assert_escaped("", 0, "");
	assert_escaped(text, 0, "a b\\134\\012\\033\303\274");
	assert_escaped(text, ESCAPE_LETTERS, "a b\\\\\\n\\033\303\274");
	assert_escaped(text, ESCAPE_QUESTION_MARKS, "a b???\303\274");
	assert_escaped(text, ESCAPE_HEX, "a b\\x5c\\x0a\\x1b\303\274");
	assert_escaped(text, ESCAPE_SPACES, "a\\040b\\134\\012\\033\303\274");
	assert_escaped(text, ESCAPE_NON_ASCII, "a b\\134\\012\\033\\303\\274");
	assert_escaped(text, ESCAPE_KEEP_BACKSLASHES,
		       "a b\\\\012\\033\303\274");
	assert_escaped("\6\a\b\t\v\f\r\16", ESCAPE_LETTERS,
		       "\\006\\a\\b\\t\\v\\f\\r\\016");
}

TEST(an_unsafe_character_is_escaped_whole)
{
	assert_escaped("a\302\205b", 0, "a\\302\\205b");
	assert_escaped("a\342\200\250b", 0, "a\\342\\200\\250b");
	assert_escaped("\330\234\330\247", 0, "\\330\\234\330\247");
}

static bool is_kept(const uint8_t *text, size_t size)
{
	char out[16];

	return escape_copy(out, sizeof out, bytes_of(text, size),
			   ESCAPE_KEEP_BACKSLASHES) == size;
}

TEST(exactly_the_listed_characters_are_escaped)
{
	struct buffer escaped = {};

	for (unsigned code = 0x80; code < 0xd800; code++) {
		uint8_t text[] = {(uint8_t)(0xe0 | code >> 12),
				  (uint8_t)(0x80 | (code >> 6 & 0x3f)),
				  (uint8_t)(0x80 | (code & 0x3f))};
		size_t size = code < 0x800 ? 2 : 3;

		text[1] |= size == 2 ? 0x40 : 0;
		if (is_kept(text + 3 - size, size) == (code < 0xa0)) {
			buffer_printf(&escaped, " %04X", code);
		}
	}
	assert_string_equal(buffer_text(&escaped),
			    " 061C 200E 200F 2028 2029 202A 202B 202C 202D 202E"
			    " 2066 2067 2068 2069");
	buffer_deinit(&escaped);
}

/* The first two bytes decide about overlong forms, surrogates and the end of
 * Unicode. No character that ends in 0xbf is unsafe. */
TEST(invalid_utf8_is_what_jansson_refuses)
{
	for (unsigned pair = 0x8080; pair <= 0xffff; pair++) {
		uint8_t text[] = {(uint8_t)(pair >> 8), (uint8_t)pair, 0xbf,
				  0xbf};

		for (size_t size = 3; size <= 4; size++) {
			json_t *string = json_stringn((char *)text, size);

			assert_int_equal(is_kept(text, size),
					 string != nullptr);
			json_decref(string);
		}
	}
	assert_escaped("\300\257", 0, "\\300\\257");
	assert_escaped("cut \342\202", 0, "cut \\342\\202");
}

TEST(a_copy_is_cut_between_characters)
{
	static const size_t expected[] = {0, 1, 1, 3, 3, 3, 3, 7, 8, 8};
	struct bytes text = bytes_of_text("a\303\274\nb");

	for (size_t size_max = 0; size_max < 10; size_max++) {
		char out[] = "..........";

		assert_int_equal(escape_copy(out, size_max, text, 0),
				 expected[size_max]);
		assert_memory_equal(out, "a\303\274\\012b", expected[size_max]);
		assert_int_equal(out[expected[size_max]], '.');
	}
}
