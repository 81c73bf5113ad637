/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/value.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/limits.h"

int value_read(const char *value, struct buffer *content)
{
	const size_t most = LIMIT_WRITE_BYTES + 1;

	if (value != nullptr && strcmp(value, "-") != 0) {
		buffer_printf(content, "%s\n", value);
		return 0;
	}
	buffer_grow(content,
		    fread(buffer_reserve(content, most), 1, most, stdin));
	return ferror(stdin) ? errno : 0;
}
