/* SPDX-License-Identifier: Apache-2.0 */
/* volume.h - makes, uses and removes volumes, while other nodes do the same.
 *
 *   VO1  A volume appears in one step, with its owner, mode and size. It is prepared
 *        in the trash as ".RANDOM" and then renamed.
 *   VO2  A volume disappears in one step, by a rename into .plugin/removed.
 *   VO3  After volume_use() has succeeded, the volume is not removed for as long as
 *        the registered file exists.
 *
 * A lock would not give VO3, because a remover can lose it between its look at the
 * uses and its rename. Instead the rename needs something that a user can take away:
 *
 *   remover                                 user
 *   1. make removed/NAME@.../               1. register uses/NAME@HOST@RANDOM
 *   2. give up if NAME has a use            2. rmdir each empty removed/NAME@...
 *   3. rename NAME into that directory      3. give up if NAME is missing
 *
 * If the remover has not seen the use, the user sees its directory. Either the rmdir
 * comes first and the rename fails, or the rename comes first and the user gives up.
 * Nobody waits, and a crash leaves only an empty directory (removed.h).
 *
 * Names must be valid (request.h). The functions return 0 or an error of layout.h.
 * -ENOENT: there is no such volume; -ENOTDIR, -EXDEV: as for layout_descend(). Any
 * thread. */
#ifndef FS_VOLUMES_VOLUME_H
#define FS_VOLUMES_VOLUME_H

#include <limits.h>
#include <sys/stat.h>

#include "fs/control/ioctl.h"
#include "fs/volumes/layout.h"
#include "fs/volumes/request.h"

/* A volume cannot have a size, because the volumes are in a limited directory. */
enum { VOLUME_SIZE_IS_NESTED = -10100 };

/* The registered file of a use. */
struct volume_use {
	int handle; /* it keeps the file; -1: there is none */
	char file[NAME_MAX + 1];
	ino_t inode; /* of the volume's directory; 0: unknown */
};

/* -ENOENT is confirmed by a quorum. Success needs none. */
[[nodiscard]] int volume_find(const struct layout *l, const char *name,
			      struct stat *st);
/* st is from volume_find(). A directory that was made by hand gives its last change. */
time_t volume_creation_time(const struct layout *l, const char *name,
			    const struct stat *st);
/* -ENODATA: the volume has never had limits. */
[[nodiscard]] int volume_limits(const struct layout *l, const char *name,
				struct raftfs_limits *limits);
/* It is no error if the volume exists and agrees with the options that are given.
 * -EEXIST: it disagrees; VOLUME_SIZE_IS_NESTED. */
[[nodiscard]] int volume_create(const struct layout *l, const char *name,
				const struct volume_options *options);
/* -EBUSY: the volume is in use, and the name of one host that uses it is appended to
 * `host`. */
[[nodiscard]] int volume_remove(const struct layout *l, const char *name,
				struct buffer *host);
/* After an error, use->handle is -1. */
[[nodiscard]] int volume_use(const struct layout *l, const char *name,
			     struct volume_use *use);
/* The same, but without a quorum it succeeds if this node's copy of the tree has the
 * volume. Then use->handle is -1, and VO3 does not hold. */
[[nodiscard]] int volume_use_or_find(const struct layout *l, const char *name,
				     struct volume_use *use);
/* Close the handle, if there is one. With a quorum, the file is gone on return. */
void volume_end_use(struct volume_use *use);
/* The same without waiting. The file goes a moment later. */
void volume_drop_use(struct volume_use *use);

#endif
