/* SPDX-License-Identifier: Apache-2.0 */
/* path_walk.h - finds out which filesystems a path leads into.
 *
 * These filesystems get no request. So a daemon may ask about its own mount,
 * where a request would wait for the daemon itself. */
#ifndef BASE_OS_PATH_WALK_H
#define BASE_OS_PATH_WALK_H

/* Does the absolute path enter a filesystem of this type, also through
 * symbolic links and bind mounts? The type is as in /proc/mounts, for example
 * "fuse.raftfs". If a part of the path does not exist, the rest is ignored. */
bool path_walk_enters(const char *path, const char *type);
/* The same for the one mount of raftfs at this mount point. False: there is none. */
bool path_walk_enters_own(const char *path, const char *mountpoint);

#endif
