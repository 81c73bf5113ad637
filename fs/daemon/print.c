/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/print.h"

#include <stdarg.h>

#include "base/mem.h"
#include "base/text/escape.h"

void print_line(FILE *to, const char *format, ...)
{
	CLEANUP(buffer_deinit) struct buffer line = {};
	va_list arguments;
	char *text;

	va_start(arguments, format);
	text = mem_vprintf(format, arguments);
	va_end(arguments);
	escape_append(&line, bytes_of_text(text), ESCAPE_KEEP_BACKSLASHES);
	(void)fprintf(to, "%s\n", buffer_text(&line));
	mem_free(text);
}
