/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/kernel/proc_status.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The kernel makes the whole text at offset 0, so all pieces are of one moment. */
const char *proc_status_read(int fd, struct buffer *text)
{
	enum { PIECE_BYTES = 4096 };
	ssize_t count;

	buffer_reset(text);
	do {
		count = pread(fd, buffer_reserve(text, PIECE_BYTES),
			      PIECE_BYTES, (off_t)text->size);
		buffer_grow(text, count > 0 ? (size_t)count : 0);
	} while (count == PIECE_BYTES);
	return count >= 0 && text->size > 0 ? buffer_text(text) : nullptr;
}

uint64_t proc_status_number(const char *status, const char *key, int base)
{
	const char *line = strstr(status, key);

	return line != nullptr ? strtoull(line + strlen(key), nullptr, base)
			       : 0;
}
