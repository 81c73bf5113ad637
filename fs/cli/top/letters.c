/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/top/letters.h"

#include <locale.h>
#include <stdlib.h>
#include <string.h>
#include <wchar.h>
#include <wctype.h>

#include "base/check.h"
#include "base/text/escape.h"

/* The user's locale is ignored, as in the other commands: `docker exec` passes none, and ssh may
 * pass one that this machine lacks. */
void letters_enable(void)
{
	(void)setlocale(LC_CTYPE, "C.UTF-8");
}

bool letters_are_enabled(void)
{
	return MB_CUR_MAX > 1;
}

/* The width must be that of wcwidth(3), because ncurses places characters by it. */
struct letter letters_first(struct bytes text)
{
	int32_t code;
	size_t size = escape_decode(text, &code);
	int width = code > 0 ? wcwidth((wchar_t)code) : -1;

	if (width < 0) {
		return (struct letter){.size = 1, .columns = 1};
	}
	return (struct letter){
		.size = size,
		.columns = (size_t)width,
		.is_visible = width > 0 ||
			      iswctype((wint_t)code, wctype("combining")),
	};
}

size_t letters_columns(struct bytes text)
{
	size_t columns = 0;

	while (text.size > 0) {
		struct letter l = letters_first(text);

		columns += l.columns;
		text = bytes_of(text.data + l.size, text.size - l.size);
	}
	return columns;
}

void letters_escape(struct buffer *out, struct bytes text)
{
	while (text.size > 0) {
		struct letter l = letters_first(text);

		escape_append(out, bytes_of(text.data, l.size),
			      ESCAPE_KEEP_BACKSLASHES |
				      (l.is_visible ? 0 : ESCAPE_NON_ASCII));
		text = bytes_of(text.data + l.size, text.size - l.size);
	}
}

/* Only \200 to \377 are decoded, so an escaped backslash or separator stays as it is. */
void letters_restore(struct buffer *out, const char *message)
{
	CLEANUP(buffer_deinit) struct buffer raw = {};

	for (const char *at = message; *at != '\0'; at++) {
		uint8_t byte = (uint8_t)*at;

		if (byte == '\\' && (at[1] == '2' || at[1] == '3') &&
		    strspn(at + 2, "01234567") >= 2) {
			byte = (uint8_t)((at[1] - '0') << 6 |
					 (at[2] - '0') << 3 | (at[3] - '0'));
			at += 3;
		}
		buffer_append(&raw, &byte, 1);
	}
	letters_escape(out, buffer_bytes(&raw));
}
