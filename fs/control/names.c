/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/control/names.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"

static int by_bytes(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Return the size of the control character at `at`, or 0 if it is none. Those
 * from U+0080 to U+009F are recognised in UTF-8. */
static size_t control_bytes(const unsigned char *at)
{
	if (at[0] < 0x20 || at[0] == 0x7f) {
		return 1;
	}
	return at[0] == 0xc2 && at[1] >= 0x80 && at[1] <= 0x9f ? 2 : 0;
}

void names_escape(const char *text, struct buffer *out)
{
	static const char letters[] = "abtnvfr"; /* from 7 on */
	const unsigned char *at = (const unsigned char *)text;

	while (*at != 0) {
		size_t count = control_bytes(at);

		if (*at == '\\') {
			buffer_printf(out, "\\\\");
		} else if (count == 0) {
			buffer_append(out, at, 1);
		} else if (*at >= '\a' && *at <= '\r') {
			buffer_printf(out, "\\%c", letters[*at - '\a']);
		} else {
			for (size_t i = 0; i < count; i++) {
				buffer_printf(out, "\\%03o", at[i]);
			}
		}
		at += count > 0 ? count : 1;
	}
}

void names_quote(const char *text, struct buffer *out)
{
	static const char plain[] =
		"abcdefghijklmnopqrstuvwxyz"
		"ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-+@:";
	struct buffer escaped = {0};

	if (text[strspn(text, plain)] == '\0') {
		buffer_printf(out, "%s", text);
		return;
	}
	names_escape(text, &escaped);
	buffer_printf(out, "$'");
	for (const char *c = buffer_text(&escaped); *c != '\0'; c++) {
		buffer_printf(out, "%s%c", *c == '\'' ? "\\" : "", *c);
	}
	buffer_printf(out, "'");
	buffer_deinit(&escaped);
}

void names_print(struct bytes names, enum names_style style, struct buffer *out)
{
	const char **sorted = mem_alloc((names.size + 1) * sizeof *sorted);
	size_t count = 0;

	for (size_t at = 0; at < names.size; count++) {
		sorted[count] = (const char *)names.data + at;
		at += strlen(sorted[count]) + 1;
	}
	qsort(sorted, count, sizeof *sorted, by_bytes);
	for (size_t i = 0; i < count; i++) {
		if (style == NAMES_TERMINAL) {
			names_escape(sorted[i], out);
		} else {
			buffer_append(out, sorted[i], strlen(sorted[i]));
		}
		buffer_append(out, style == NAMES_NUL ? "" : "\n", 1);
	}
	mem_free(sorted);
}
