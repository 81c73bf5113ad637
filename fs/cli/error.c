/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/error.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/text/ip_typo.h"
#include "fs/control/names.h"

static const char *usage_advice;

[[gnu::format(printf, 2, 0)]]
static void print_line(const char *suffix, const char *format,
		       va_list arguments)
{
	CLEANUP(mem_release) char *text = mem_vprintf(format, arguments);
	CLEANUP(buffer_deinit) struct buffer line = {};

	names_escape(text, &line);
	fprintf(stderr, "raftfsctl: %s%s\n", buffer_text(&line), suffix);
}

void error_print(const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	print_line("", format, arguments);
	va_end(arguments);
}

void error_set_usage_advice(const char *advice)
{
	usage_advice = advice;
}

int error_usage(const char *format, ...)
{
	CLEANUP(buffer_deinit) struct buffer suffix = {};
	va_list arguments;

	if (usage_advice != nullptr) {
		buffer_printf(&suffix, " (%s)", usage_advice);
	}
	buffer_printf(&suffix, "; see raftfsctl --help");
	va_start(arguments, format);
	print_line(buffer_text(&suffix), format, arguments);
	va_end(arguments);
	return EXIT_USAGE;
}

void error_warn_of_address(const char *address)
{
	CLEANUP(buffer_deinit) struct buffer warning = {};

	if (ip_typo_warn(address, &warning)) {
		error_print("warning: %s", buffer_text(&warning));
	}
}

int error_check_stdout(void)
{
	if (fflush(stdout) == 0 && !ferror(stdout)) {
		return EXIT_SUCCESS;
	}
	error_print("writing stdout: %s", strerror(errno));
	return EXIT_FAILURE;
}
