/* SPDX-License-Identifier: Apache-2.0 */
/* ordinary_path.h - connects to the daemon through the mount into which a path of this machine
 * leads, and presents the proofs that a command needs for that path (fs/control/tunnel.h).
 *
 * The top of the tunnel is the highest directory of that mount that the user can open. Functions
 * print nothing, block while the daemon does not answer, and return 0 or a negative errno. */
#ifndef FS_CLI_PATHS_ORDINARY_PATH_H
#define FS_CLI_PATHS_ORDINARY_PATH_H

#include <errno.h>
#include <sys/types.h>

#include "fs/cli/client.h"

/* What a command does with its path. These may be combined. Unless one of the first two is given,
 * a link at the end of the path is followed only if it is outside the tree. */
enum path_use : unsigned {
	PATH_LOOKS = 0,
	PATH_FOLLOWS = 1 << 0,
	PATH_REMOVES = 1 << 1, /* the last name, which is never followed */
	PATH_READS = 1 << 2,
	PATH_WRITES = 1 << 3,  /* the file, if it exists */
	PATH_CREATES = 1 << 4, /* what is missing */
	PATH_EDITS =
		1
		<< 5, /* the names in the directory, or else the name of the file */
	PATH_CHANGES_MOUNT =
		1 << 6, /* in another way, so the mount must be writable */
	PATH_VERSIONED = 1 << 7, /* it ends with @VERSION, @TIME or @TAG */
};

/* Errors beside those of system calls. */
enum {
	ORDINARY_PATH_FOREIGN =
		-EMEDIUMTYPE,		/* it leads to another filesystem */
	ORDINARY_PATH_VIRTUAL = -EXDEV, /* it leads into .raftfs */
	ORDINARY_PATH_OLD_DAEMON = -ENOTTY,
};

struct ordinary_path {
	const char *typed;
	enum path_use use;
	struct buffer *
		links; /* as in link_walk.h, or nullptr; each function empties it first */
};

/* Return the size of the path without its version. */
size_t ordinary_path_size(const struct ordinary_path *p);
/* Get the device of the mount, and the inode that the path names, or 0 if that is missing. */
[[nodiscard]] int ordinary_path_identify(const struct ordinary_path *p,
					 dev_t *device, ino_t *ino);
/* Append the absolute path without links and dots. */
[[nodiscard]] int ordinary_path_absolute(const struct ordinary_path *p,
					 struct buffer *out);
/* Set the path and the place of the request. -ERESTART: the tree has changed meanwhile. */
[[nodiscard]] int ordinary_path_connect(const struct ordinary_path *p,
					unsigned silence_s,
					struct message_request *request,
					struct client **client);

#endif
