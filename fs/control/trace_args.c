/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/control/trace_args.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { DEFAULT_S = 5 };

int trace_args_parse(const struct message_request *request, uint32_t *seconds,
		     struct buffer *problem)
{
	static const char joined[] = "--seconds=";
	const char *first = request->args[0];
	const char *value;
	unsigned long number;

	if (request->arg_count == 0) {
		*seconds = DEFAULT_S;
		return 0;
	}
	if (request->arg_count == 2 && strcmp(first, "--seconds") == 0) {
		value = request->args[1];
	} else if (request->arg_count == 1 &&
		   strncmp(first, joined, strlen(joined)) == 0) {
		value = first + strlen(joined);
	} else {
		buffer_printf(problem,
			      "usage: raftfsctl trace [--seconds N] [--json]");
		return -EINVAL;
	}
	number = strtoul(value, nullptr, 10);
	if (value[strspn(value, "0123456789")] != '\0' || number < 1 ||
	    number > LIMIT_TRACE_S) {
		buffer_printf(problem,
			      "bad --seconds '%s': expected a whole number "
			      "from 1 to %d",
			      value, LIMIT_TRACE_S);
		return -EINVAL;
	}
	*seconds = (uint32_t)number;
	return 0;
}
