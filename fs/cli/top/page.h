/* SPDX-License-Identifier: Apache-2.0 */
/* page.h - lines of text with colors, for a terminal or for ncurses.
 *
 * A byte of enum tone sets the color of the text that follows it. */
#ifndef FS_CLI_TOP_PAGE_H
#define FS_CLI_TOP_PAGE_H

#include "base/bytes.h"

enum tone { TONE_PLAIN = 1, TONE_HEADING, TONE_GOOD, TONE_WARNING, TONE_BAD };

struct page {
	struct buffer text;
	size_t columns;
	size_t rows; /* that are visible without scrolling; 0: all */
};

bool page_is_tone(int byte);
size_t page_line_count(const struct page *p);
/* Append the text, padded to `width` columns. */
void page_cell(struct page *p, enum tone tone, int width, const char *text);
/* Append the text and a newline. The cursor is at the column `indent`, where each
 * further line begins as well. Lines are broken at spaces. The text passes through
 * letters_restore(), so it may have any bytes. */
void page_wrap(struct page *p, size_t indent, const char *text);

/* Is stdout a terminal that knows escape sequences? */
bool page_has_terminal(void);
/* The same, unless NO_COLOR is set. */
bool page_has_colors(void);
/* Append the page with escape sequences for its tones, or without any. */
void page_render(const struct page *p, bool has_colors, struct buffer *out);

#endif
