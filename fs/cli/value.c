/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/value.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/limits.h"

static int read_stdin(struct buffer *content)
{
	while (content->size <= LIMIT_WRITE_BYTES) {
		size_t wanted = LIMIT_WRITE_BYTES + 1 - content->size;
		uint8_t *place = buffer_reserve(content, wanted);
		ssize_t got = read(STDIN_FILENO, place, wanted);

		if (got < 0 && errno != EINTR) {
			return errno;
		}
		if (got == 0) {
			break;
		}
		buffer_grow(content, got > 0 ? (size_t)got : 0);
	}
	return 0;
}

int value_read(const char *value, struct buffer *content)
{
	if (value == NULL || strcmp(value, "-") == 0) {
		return read_stdin(content);
	}
	buffer_printf(content, "%s\n", value);
	return 0;
}
