/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/top/page.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "fs/cli/top/letters.h"

bool page_is_tone(int byte)
{
	return byte >= TONE_PLAIN && byte <= TONE_BAD;
}

size_t page_line_count(const struct page *p)
{
	size_t count = 0;

	for (size_t i = 0; i < p->text.size; i++) {
		count += p->text.data[i] == '\n';
	}
	return count;
}

void page_cell(struct page *p, enum tone tone, int width, const char *text)
{
	buffer_printf(&p->text, "%c%-*s%c", tone, width, text, TONE_PLAIN);
}

void page_wrap(struct page *p, size_t indent, const char *text)
{
	CLEANUP(buffer_deinit) struct buffer shown = {};
	size_t column = indent;

	letters_restore(&shown, text);
	text = buffer_text(&shown);
	while (*text != '\0') {
		size_t size = strcspn(text, " ");
		size_t width = letters_columns(bytes_of(text, size));

		if (column > indent && column + 1 + width >= p->columns) {
			buffer_printf(&p->text, "\n%*s", (int)indent, "");
			column = indent;
		} else if (column > indent) {
			buffer_append(&p->text, " ", 1);
			column++;
		}
		buffer_append(&p->text, text, size);
		column += width;
		text += size + strspn(text + size, " ");
	}
	buffer_append(&p->text, "\n", 1);
}

bool page_has_terminal(void)
{
	const char *type = getenv("TERM");

	return isatty(STDOUT_FILENO) && type != nullptr && type[0] != '\0' &&
	       strcmp(type, "dumb") != 0;
}

bool page_has_colors(void)
{
	const char *no_color = getenv("NO_COLOR");

	return page_has_terminal() &&
	       (no_color == nullptr || no_color[0] == '\0');
}

void page_render(const struct page *p, bool has_colors, struct buffer *out)
{
	static const int codes[] = {
		[TONE_PLAIN] = 0,    [TONE_HEADING] = 1, [TONE_GOOD] = 32,
		[TONE_WARNING] = 33, [TONE_BAD] = 31,
	};

	for (size_t i = 0; i < p->text.size; i++) {
		uint8_t byte = p->text.data[i];

		if (!page_is_tone(byte)) {
			buffer_append(out, &byte, 1);
		} else if (has_colors) {
			buffer_printf(out, "\033[%dm", codes[byte]);
		}
	}
}
