/* SPDX-License-Identifier: Apache-2.0 */
/* directory.h - makes, moves, removes and lists whole directories, such as a
 * database or a snapshot.
 *
 * All calls block on the disk. Any thread may make them. Each returns 0 or the
 * status of the system call that failed: STATUS_NO_SPACE, STATUS_NOT_FOUND,
 * STATUS_EXISTS, STATUS_DENIED, or STATUS_IO for the rest. After STATUS_IO
 * errno is still set, for a message. */
#ifndef BASE_DIRECTORY_H
#define BASE_DIRECTORY_H

#include <stdint.h>

#include "base/check.h"

/* Make an empty directory, mode 0700; its name is durable on return. */
[[nodiscard]] int directory_make(const char *path);
/* Rename a directory or a file. The change is durable on return. `to` must not
 * exist, or must be an empty directory. */
[[nodiscard]] int directory_move(const char *from, const char *to);
/* Remove a directory with everything in it. The removal is durable on return.
 * It is no error if there is no such directory. The directory is first renamed
 * to "PATH.gone", so a crash never leaves a part of it under its own name. */
int directory_remove(const char *path);
/* Make the names in a directory durable, or the name of the directory
 * itself. */
[[nodiscard]] int directory_sync(const char *path);
[[nodiscard]] int directory_sync_name(const char *path);
/* Call visit for each name in the directory except "." and "..", in no order.
 * Stop when visit does not return 0, and return its result. visit may move or
 * remove the file that it is called for, because all names are read first. */
[[nodiscard]] int directory_list(const char *path,
				 int (*visit)(void *context, const char *name),
				 void *context);
/* Does the directory have this name? False also if that cannot be determined. */
bool directory_has(const char *path, const char *name);
/* How many bytes of the filesystem of path this process can still use, and how
 * many the filesystem has in all. */
[[nodiscard]] int directory_space(const char *path, uint64_t *unused,
				  uint64_t *total);

#endif
