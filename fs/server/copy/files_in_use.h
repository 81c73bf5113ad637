/* SPDX-License-Identifier: Apache-2.0 */
/* files_in_use.h - finds the files that a program on any node would go on changing unseen
 * if they were replaced. Pure.
 *
 * Such a file is locked exclusively, is the shared memory of a database, or is marked as open for
 * writing (fs/tree/journal/closes.h). */
#ifndef FS_SERVER_COPY_FILES_IN_USE_H
#define FS_SERVER_COPY_FILES_IN_USE_H

#include "fs/server/copy/path_list.h"
#include "fs/tree/tree.h"

/* Add the paths of those among inos, an array of uint64_t, as path_list_add() does. r must
 * not change. Return 0, -EIO or -EUCLEAN. */
[[nodiscard]] int files_in_use(struct scope *scope, struct kv_reader *r,
			       struct bytes inos, struct path_list *found,
			       size_t bytes_max);
/* Does a file that is named like shared memory belong to an open database? */
[[nodiscard]] int files_in_use_is_database_memory(struct kv_reader *r,
						  uint64_t ino, bool *is);

#endif
