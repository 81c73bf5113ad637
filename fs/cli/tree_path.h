/* SPDX-License-Identifier: Apache-2.0 */
/* tree_path.h - takes a path in the tree from the command line.
 *
 * Users often type the path that they see in the mount. So the mount point is
 * removed from the beginning of a path if all of this holds:
 *
 * - The mount is served by the daemon that is asked. A path in the mount of
 *   another cluster must not change a file of this one.
 * - The path spells the mount point as the table of mounts does, and has no "..".
 *   No name is looked up on this machine, where that might block.
 * - The tree has no entry with the first name of the path.
 *
 * A path that names nothing today may still mean something that was deleted. A wrong
 * guess would then change another file, so commands that change the tree ask for more
 * (enum tree_path_use).
 *
 * A command that only reads also takes a path relative to a directory in a mount. Unless
 * the user has named a daemon, that of the mount is asked.
 *
 * The functions return exit codes, as those of run.h do. */
#ifndef FS_CLI_TREE_PATH_H
#define FS_CLI_TREE_PATH_H

#include "fs/cli/run.h"

/* What a command does with its path. These may be combined. */
enum tree_path_use {
	TREE_PATH_PRESENT = 0,
	/* It may have been deleted. So the history must lack the first name, too. */
	TREE_PATH_OLD = 1,
	/* The same, and it ends with @VERSION or @TIME. */
	TREE_PATH_VERSIONED = 2,
	/* It is changed. So the history must lack the first name, and the mount
	 * point must have several names: /data/x is likely to be a path in the tree
	 * even if the mount is at /data. */
	TREE_PATH_CHANGED = 4,
	/* The change cannot be undone, so the path is always taken as it is. */
	TREE_PATH_LITERAL = 8,
};

/* Check the path, find the socket, and put the path into the request. It is lent as
 * long as the run. nullptr: the user has given none. */
[[nodiscard]] int tree_path_take(struct run *run, const char *path,
				 unsigned use);
/* Append each name of the path with a slash before it, and apply "." and "..". Return
 * the size of the path up to the last of those, or 0. */
size_t tree_path_append(const char *path, struct buffer *plain);
/* Rewrite the path of the request without "." and "..", so that it is still valid after an
 * apply to "/d/x/.." has removed x. If the dots follow a name that is no directory, the path
 * stays, so that the command fails. */
void tree_path_remove_dots(struct run *run);
/* Does the path of the request lead into a mount of raftfs, although the tree is not
 * known to have its first name? Then the user has probably not meant it as a path in
 * the tree, and its absence proves nothing. */
bool tree_path_may_mean_mount(const struct run *run);
/* The tree lacks the path of the request. Does that prove that the file which the user
 * means is absent? It does not if the path may mean a mount, or if a mount has a file
 * there. */
bool tree_path_is_surely_absent(const struct run *run);
/* All of a command whose only argument is a path. */
[[nodiscard]] int tree_path_run(const struct arguments *a, unsigned use);

#endif
