/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/copy/file_compare.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

/* The order of the attributes does not matter. */
static bool has_same_xattrs(struct kv_reader *a_reader, uint64_t a,
			    struct kv_reader *b_reader, uint64_t b)
{
	struct buffer names = {}, x = {}, y = {};
	bool are_equal = fs_listxattr(a_reader, a, &names) == 0 &&
			 fs_listxattr(b_reader, b, &y) == 0 &&
			 names.size == y.size;

	for (size_t pos = 0; are_equal && pos < names.size;) {
		struct bytes name =
			bytes_of_text((const char *)names.data + pos);

		are_equal = fs_getxattr(a_reader, a, name, &x) == 0 &&
			    fs_getxattr(b_reader, b, name, &y) == 0 &&
			    bytes_equal(buffer_bytes(&x), buffer_bytes(&y));
		pos += name.size + 1;
	}
	buffer_deinit(&names);
	buffer_deinit(&x);
	buffer_deinit(&y);
	return are_equal;
}

bool file_compare_attrs(struct kv_reader *a_reader, const struct fs_attr *a,
			struct kv_reader *b_reader, const struct fs_attr *b)
{
	return a->size == b->size && a->mode == b->mode && a->uid == b->uid &&
	       a->gid == b->gid &&
	       has_same_xattrs(a_reader, a->ino, b_reader, b->ino);
}

/* If the seek fails, the offset stays, and so the read decides. */
static uint64_t next_data(struct kv_reader *r, uint64_t ino, uint64_t size,
			  uint64_t offset)
{
	uint64_t found = offset;
	int rc = fs_seek(r, ino, FS_SEEK_DATA, &found);

	return rc == 0 ? found : rc == -ENXIO ? size : offset;
}

bool file_compare_piece(struct kv_reader *r, uint64_t a, uint64_t b,
			uint64_t size, uint64_t *offset)
{
	uint64_t a_start = next_data(r, a, size, *offset);
	uint64_t b_start = next_data(r, b, size, *offset);
	uint64_t start = MIN(a_start, b_start);
	size_t piece = MIN(size - start, LIMIT_WRITE_BYTES);
	struct buffer x = {}, y = {};
	bool are_equal = fs_read(r, a, start, piece, &x, nullptr) == 0 &&
			 fs_read(r, b, start, piece, &y, nullptr) == 0 &&
			 bytes_equal(buffer_bytes(&x), buffer_bytes(&y));

	*offset = start + piece;
	buffer_deinit(&x);
	buffer_deinit(&y);
	return are_equal;
}
