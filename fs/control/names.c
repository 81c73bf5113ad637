/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/control/names.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text/escape.h"

static int by_bytes(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

void names_escape(const char *text, struct buffer *out)
{
	escape_append(out, bytes_of_text(text), ESCAPE_LETTERS);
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
