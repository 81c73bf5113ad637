/* SPDX-License-Identifier: Apache-2.0 */
/* shell_quote.h - writes commands that a user can paste into a shell. Pure. */
#ifndef BASE_TEXT_SHELL_QUOTE_H
#define BASE_TEXT_SHELL_QUOTE_H

#include "base/bytes.h"

/* Append the text as one word of bash, in quotes if it needs them. */
void shell_quote(const char *text, struct buffer *out);
/* Append a command for the user to type, with the quoted word in place of each {}. */
void shell_quote_into(struct buffer *out, const char *command,
		      const char *word);

#endif
