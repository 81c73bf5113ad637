/* SPDX-License-Identifier: Apache-2.0 */
/* letters.h - shows characters beyond ASCII on a terminal, and measures their width.
 *
 * The state is the LC_CTYPE of the process, which ncurses reads too. Not thread-safe. */
#ifndef FS_CLI_TOP_LETTERS_H
#define FS_CLI_TOP_LETTERS_H

#include "base/bytes.h"

struct letter {
	size_t size;	/* in bytes; at least 1 */
	size_t columns; /* 0 to 2 */
	bool is_visible;
};

/* Enable UTF-8. On a machine without the locale C.UTF-8, letters stay escaped. */
void letters_enable(void);
bool letters_are_enabled(void);

/* Return the first character of a text that is not empty, or its first invalid byte. */
struct letter letters_first(struct bytes text);
size_t letters_columns(struct bytes text);

/* Append the text with octal escapes for all that is unsafe (base/text/escape.h) or
 * invisible. Unless letters are enabled, the result is ASCII. Backslashes stay. */
void letters_escape(struct buffer *out, struct bytes text);
/* The same for a message of the daemon, whose paths have their letters in octal. */
void letters_restore(struct buffer *out, const char *message);

#endif
