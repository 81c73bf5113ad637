/* SPDX-License-Identifier: Apache-2.0 */
#include "base/text/shell_quote.h"

#include <string.h>

#include "base/check.h"
#include "base/text/escape.h"

void shell_quote(const char *text, struct buffer *out)
{
	static const char plain[] =
		"abcdefghijklmnopqrstuvwxyz"
		"ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-+@:";
	CLEANUP(buffer_deinit) struct buffer escaped = {};

	if (text[strspn(text, plain)] == '\0') {
		buffer_printf(out, "%s", text);
		return;
	}
	escape_append(&escaped, bytes_of_text(text), ESCAPE_LETTERS);
	buffer_printf(out, strpbrk(buffer_text(&escaped), "\\'") != nullptr
				   ? "$'"
				   : "'");
	for (const char *c = buffer_text(&escaped); *c != '\0'; c++) {
		buffer_printf(out, "%s%c", *c == '\'' ? "\\" : "", *c);
	}
	buffer_printf(out, "'");
}

void shell_quote_into(struct buffer *out, const char *command, const char *word)
{
	const char *gap;

	while ((gap = strstr(command, "{}")) != nullptr) {
		buffer_append(out, command, (size_t)(gap - command));
		shell_quote(word, out);
		command = gap + strlen("{}");
	}
	buffer_printf(out, "%s", command);
}
