/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/control/inventory.h"

#include <string.h>

enum { FLAGS = 0, MODE = 4, UID = 8, GID = 12, SIZE = 16, NUMBERS_BYTES = 24 };

void inventory_encode(const struct inventory_entry *entry, struct buffer *out)
{
	uint8_t numbers[NUMBERS_BYTES];

	put_le32(numbers + FLAGS, entry->flags);
	put_le32(numbers + MODE, entry->mode);
	put_le32(numbers + UID, entry->uid);
	put_le32(numbers + GID, entry->gid);
	put_le64(numbers + SIZE, entry->size);
	buffer_append(out, numbers, sizeof numbers);
	buffer_append(out, entry->path, strlen(entry->path) + 1);
	buffer_append(out, entry->target, strlen(entry->target) + 1);
}

static bool take_text(struct bytes in, size_t *pos, const char **text)
{
	if (*pos >= in.size ||
	    memchr(in.data + *pos, '\0', in.size - *pos) == nullptr) {
		return false;
	}
	*text = (const char *)in.data + *pos;
	*pos += strlen(*text) + 1;
	return true;
}

bool inventory_decode(struct bytes *rest, struct inventory_entry *entry)
{
	size_t pos = NUMBERS_BYTES;

	if (!take_text(*rest, &pos, &entry->path) ||
	    !take_text(*rest, &pos, &entry->target)) {
		return false;
	}
	entry->flags = get_le32(rest->data + FLAGS);
	entry->mode = get_le32(rest->data + MODE);
	entry->uid = get_le32(rest->data + UID);
	entry->gid = get_le32(rest->data + GID);
	entry->size = get_le64(rest->data + SIZE);
	*rest = bytes_of(rest->data + pos, rest->size - pos);
	return true;
}
