/* SPDX-License-Identifier: Apache-2.0 */
/* mount_path.h - an ordinary path that must lead into a mount of raftfs.
 *
 * The file and some of its directories may be missing. Nothing is made before the
 * deepest existing directory has shown that it belongs to raftfs, so nothing lands
 * on the disk below a mount point while the mount is absent. No control socket is
 * used. The functions block while the daemon does not answer. */
#ifndef FS_CLI_SCRIPTS_MOUNT_PATH_H
#define FS_CLI_SCRIPTS_MOUNT_PATH_H

#include <limits.h>
#include <sys/types.h>

#include "base/check.h"
#include "fs/control/ioctl.h"

/* It owns nothing. */
struct mount_path {
	const char *typed;	  /* for messages */
	char file[PATH_MAX];	  /* begins with / or ./ and has no links */
	char directory[PATH_MAX]; /* the part of `file` before its name */
	char name[RAFTFS_NAME_BYTES];
	/* A ".." follows a missing directory, so only `file` can be opened. */
	bool skips_missing;
	struct raftfs_info info;
	dev_t device; /* of the mount */
};

/* An error beside those of system calls: the path is not on raftfs. */
enum { MOUNT_PATH_FOREIGN = -1 };

/* The next three functions print nothing, and return 0, a positive errno or
 * MOUNT_PATH_FOREIGN. */

/* Follow all symbolic links of `typed`, also those whose target is missing, and
 * check the mount. Nothing is changed. `typed` is lent as long as p. */
[[nodiscard]] int mount_path_find(struct mount_path *p, const char *typed);
/* Make the missing directories, as `mkdir -p` does. MOUNT_PATH_FOREIGN: the mount has
 * gone since it was found. */
[[nodiscard]] int mount_path_make_directories(const struct mount_path *p);
/* Open the deepest directory of the path that exists and that the user may read,
 * with O_CLOEXEC. It is on the same filesystem as the deepest that exists. */
[[nodiscard]] int mount_path_open_directory(const struct mount_path *p,
					    int *fd);

/* Is this the errno of a call that no quorum has answered? EROFS may also mean that
 * the mount is read-only. */
bool mount_path_lacks_quorum(const struct mount_path *p, int error);
/* Is this the errno of a call on a mount whose daemon has stopped? */
bool mount_path_lacks_daemon(int error);
/* Print one line about an error of this file or of a call on the mount. Return
 * EXIT_NO_QUORUM or EXIT_FAILURE. */
int mount_path_fail(const struct mount_path *p, const char *command, int error);

#endif
