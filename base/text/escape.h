/* SPDX-License-Identifier: Apache-2.0 */
/* escape.h - makes any bytes safe for a terminal or a log. Pure.
 *
 * The following are always escaped, byte by byte:
 * - control characters, including U+0080 to U+009F, which a terminal may take
 *   for commands;
 * - bytes that are not valid UTF-8;
 * - characters that reverse the direction of a line (U+061C, U+200E, U+200F,
 *   U+202A to U+202E, U+2066 to U+2069) or break it (U+2028, U+2029).
 *
 * Without flags, backslashes are escaped too, and an escape is a backslash and
 * three octal digits. The released outputs differ in the flags that they use. */
#ifndef BASE_TEXT_ESCAPE_H
#define BASE_TEXT_ESCAPE_H

#include "base/bytes.h"

enum escape_flags {
	/* Write \\, \a, \b, \t, \n, \v, \f and \r, as `ls -b` does. */
	ESCAPE_LETTERS = 1 << 0,
	/* Write \x1b instead of \033. */
	ESCAPE_HEX = 1 << 1,
	/* Escape spaces, so that the result is one field of a line. */
	ESCAPE_SPACES = 1 << 2,
	/* Escape all bytes above 127. */
	ESCAPE_NON_ASCII = 1 << 3,
	/* Leave backslashes alone. This is for a message, parts of which may be
	 * escaped already. The result cannot be decoded. */
	ESCAPE_KEEP_BACKSLASHES = 1 << 4,
	/* Write a question mark instead of each escape. */
	ESCAPE_QUESTION_MARKS = 1 << 5,
};

/* Decode the first character of a text that is not empty, and return its size. If the text does
 * not begin with valid UTF-8, the code is -1 and the size is 1. The locale does not matter. */
size_t escape_decode(struct bytes text, int32_t *code);

/* Append the escaped text. `flags` is 0 or a set of escape_flags. */
void escape_append(struct buffer *out, struct bytes text, unsigned flags);

/* The same without allocating: write at most size_max bytes and no NUL, and
 * return their number. A text that does not fit is cut off, but never inside a
 * character or an escape. */
size_t escape_copy(char *to, size_t size_max, struct bytes text,
		   unsigned flags);

#endif
