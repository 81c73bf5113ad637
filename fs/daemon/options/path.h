/* SPDX-License-Identifier: Apache-2.0 */
/* path.h - makes the paths of the command line absolute, because the daemon
 * leaves its working directory, and comparable. Call mem_free() on each path
 * that is returned. */
#ifndef FS_DAEMON_OPTIONS_PATH_H
#define FS_DAEMON_OPTIONS_PATH_H

#include "base/bytes.h"
#include "base/check.h"

/* Relative paths refer to this directory from now on. It is lent forever. */
void path_set_directory(const char *directory);
/* Return the absolute path. Symbolic links stay. */
char *path_absolute(const char *path);
/* The same, with symbolic links resolved as far as the path exists. */
char *path_resolved(const char *path);
/* Return a copy of path that can be opened from the working directory. */
char *path_reachable(const char *path);
/* Make the directories above an absolute path, or the directory itself too.
 * STATUS_DENIED: problem has one line. */
[[nodiscard]] int path_make_parents(const char *path, struct buffer *problem);
[[nodiscard]] int path_make_directory(const char *path, struct buffer *problem);
/* Is path the directory itself or something below it? Both must be absolute. */
bool path_is_within(const char *path, const char *directory);

#endif
