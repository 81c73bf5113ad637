/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/control/watch_protocol.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

static bool take_number(const char **text, uint64_t *number)
{
	size_t digits = strspn(*text, "0123456789");

	*number = strtoull(*text, nullptr, 10);
	*text += digits;
	return digits > 0 && digits < 20;
}

bool watch_count_parse(const char *text, uint64_t *count)
{
	return take_number(&text, count) && *text == '\0' && *count > 0;
}

bool watch_position_parse(const char *text, struct fs_position *position)
{
	uint64_t part = 0;
	bool is_valid = take_number(&text, &position->index) &&
			(*text == '\0' ||
			 (*text == '.' && watch_count_parse(text + 1, &part)));

	position->part = (uint32_t)part;
	return is_valid && part <= UINT32_MAX;
}

void watch_position_print(struct fs_position position, struct buffer *out)
{
	buffer_printf(out, "%" PRIu64, position.index);
	if (position.part != 0) {
		buffer_printf(out, ".%" PRIu32, position.part);
	}
}
