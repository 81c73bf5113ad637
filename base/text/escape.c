/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text/escape.h"

#include <stdio.h>
#include <string.h>
#include <utf8proc.h>

enum { ESCAPE_BYTES_MAX = 4 }; /* for one byte of the text */

size_t escape_decode(struct bytes text, int32_t *code)
{
	ssize_t size = utf8proc_iterate(text.data, (ssize_t)text.size, code);

	return size > 0 ? (size_t)size : 1;
}

static bool needs_escape(int32_t code, unsigned flags)
{
	static const struct {
		int32_t first, last;
	} unsafe[] = {
		{0x0000, 0x001f}, /* C0 controls */
		{0x007f, 0x009f}, /* DEL and C1 controls */
		{0x061c, 0x061c}, /* Arabic letter mark */
		{0x200e, 0x200f}, /* left-to-right and right-to-left marks */
		{0x2028, 0x2029}, /* line and paragraph separators */
		{0x202a, 0x202e}, /* bidirectional embeddings and overrides */
		{0x2066, 0x2069}, /* bidirectional isolates */
	};

	for (size_t i = 0; i < sizeof unsafe / sizeof *unsafe; i++) {
		if (code >= unsafe[i].first && code <= unsafe[i].last) {
			return true;
		}
	}
	return (code == '\\' && !(flags & ESCAPE_KEEP_BACKSLASHES)) ||
	       (code == ' ' && (flags & ESCAPE_SPACES)) ||
	       (code > 127 && (flags & ESCAPE_NON_ASCII));
}

static struct bytes escape_byte(uint8_t byte, unsigned flags,
				char text[ESCAPE_BYTES_MAX + 1])
{
	const size_t size = ESCAPE_BYTES_MAX + 1;

	if (flags & ESCAPE_QUESTION_MARKS) {
		snprintf(text, size, "?");
	} else if ((flags & ESCAPE_LETTERS) && byte == '\\') {
		snprintf(text, size, "\\\\");
	} else if ((flags & ESCAPE_LETTERS) && byte >= '\a' && byte <= '\r') {
		snprintf(text, size, "\\%c", "abtnvfr"[byte - '\a']);
	} else {
		snprintf(text, size, flags & ESCAPE_HEX ? "\\x%02x" : "\\%03o",
			 byte);
	}
	return bytes_of_text(text);
}

size_t escape_copy(char *to, size_t size_max, struct bytes text, unsigned flags)
{
	size_t size = 0;

	while (text.size > 0) {
		char escaped[ESCAPE_BYTES_MAX + 1];
		int32_t code;
		size_t taken = escape_decode(text, &code);
		struct bytes piece = bytes_of(text.data, taken);

		/* The other bytes of an unsafe character are not valid UTF-8 on
		 * their own, so they are escaped in the next rounds. */
		if (code < 0 || needs_escape(code, flags)) {
			taken = 1;
			piece = escape_byte(text.data[0], flags, escaped);
		}
		if (piece.size > size_max - size) {
			break;
		}
		memcpy(to + size, piece.data, piece.size);
		size += piece.size;
		text = bytes_of(text.data + taken, text.size - taken);
	}
	return size;
}

void escape_append(struct buffer *out, struct bytes text, unsigned flags)
{
	size_t size_max = text.size * ESCAPE_BYTES_MAX;

	if (size_max > 0) {
		char *to = (char *)buffer_reserve(out, size_max);

		buffer_grow(out, escape_copy(to, size_max, text, flags));
	}
}
