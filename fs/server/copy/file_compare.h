/* SPDX-License-Identifier: Apache-2.0 */
/* file_compare.h - compares a part of a regular file of the tree with given bytes. Pure. */
#ifndef FS_SERVER_COPY_FILE_COMPARE_H
#define FS_SERVER_COPY_FILE_COMPARE_H

#include "fs/tree/tree.h"

/* Does the file have zeros from `from` up to offset, and then the data? Holes equal zeros,
 * and are not read. The file is long enough. Return 0 or the errors of fs_read(). */
[[nodiscard]] int file_compare(struct kv_reader *r, uint64_t ino, uint64_t from,
			       uint64_t offset, struct bytes data,
			       bool *is_same);

#endif
