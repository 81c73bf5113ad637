/* SPDX-License-Identifier: Apache-2.0 */
/* tree_path.h - takes the path of a file from the command line, and decides what it means.
 *
 * A path that leads into a mount of raftfs is an ordinary one, and the command goes through that
 * mount (ordinary_path.h). Any other absolute path is one in the tree, and needs the socket.
 * Deciding that sends no request to a mount, so such a command keeps its timeouts.
 *
 * If the socket is in reach, an ordinary path is refused where it may be meant otherwise:
 *
 * - The tree has another file with that path, and the path does not begin with the mount point.
 * - The user has named a daemon that does not serve the mount. But if the tree of that daemon
 *   has the first name of the path, it is a path in that tree.
 *
 * The functions return exit codes, as those of run.h do. */
#ifndef FS_CLI_PATHS_TREE_PATH_H
#define FS_CLI_PATHS_TREE_PATH_H

#include "fs/cli/run.h"

/* Check the path, and aim the run at it. It is lent as long as the run. nullptr: the user has
 * given none. */
[[nodiscard]] int tree_path_take(struct run *run, const char *path,
				 enum path_use use);
/* For a command that has no path, and so means all that the user can reach. Without the socket,
 * that is the mount before the command, the one of the working directory, or the only one.
 * `place` holds its path, as long as the run. */
[[nodiscard]] int tree_path_take_all(struct run *run, enum path_use use,
				     struct buffer *place);
/* Is the path one in the tree, of which that lacks even the first name, while this machine has
 * it? Then the user has probably meant a mount that is absent, or a directory outside raftfs. */
bool tree_path_is_probably_local(const struct run *run);
/* Rewrite a path in the tree without "." and "..", so that it is still valid after an
 * apply to "/d/x/.." has removed x. If the dots follow a name that is no directory, the path
 * stays, so that the command fails. */
void tree_path_remove_dots(struct run *run);
/* All of a command whose only argument is a path. */
[[nodiscard]] int tree_path_run(const struct arguments *a, enum path_use use);

#endif
