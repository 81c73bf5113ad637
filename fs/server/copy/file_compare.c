/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/copy/file_compare.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

static bool is_zeros(const struct buffer *b)
{
	return b->size > 0 && b->data[0] == 0 &&
	       memcmp(b->data, b->data + 1, b->size - 1) == 0;
}

static int compare_zeros(struct kv_reader *r, uint64_t ino, uint64_t from,
			 uint64_t end, bool *is_same)
{
	CLEANUP(buffer_deinit) struct buffer piece = {};
	int rc = 0;

	*is_same = true;
	while (rc == 0 && *is_same && from < end) {
		rc = fs_seek(r, ino, FS_SEEK_DATA, &from);
		if (rc == 0 && from < end) {
			buffer_reset(&piece);
			rc = fs_read(r, ino, from,
				     MIN(end - from, LIMIT_WRITE_BYTES), &piece,
				     nullptr);
			*is_same = is_zeros(&piece);
			from += piece.size;
		}
	}
	return rc == -ENXIO ? 0 : rc;
}

int file_compare(struct kv_reader *r, uint64_t ino, uint64_t from,
		 uint64_t offset, struct bytes data, bool *is_same)
{
	CLEANUP(buffer_deinit) struct buffer piece = {};
	int rc = compare_zeros(r, ino, from, offset, is_same);

	if (rc == 0 && *is_same && data.size > 0) {
		rc = fs_read(r, ino, offset, data.size, &piece, nullptr);
		*is_same = bytes_equal(buffer_bytes(&piece), data);
	}
	return rc;
}
