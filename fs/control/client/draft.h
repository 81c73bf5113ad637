/* SPDX-License-Identifier: Apache-2.0 */
/* draft.h - stores a whole file in one step, through the ioctls of a mount.
 *
 * The content has at most LIMIT_WRITE_BYTES. If the daemon loses it in a takeover
 * or has no room for it at the moment, it is sent again. The functions print
 * nothing, and return 0 or a negative errno (raftfs-ioctl(2)). Any thread, but only
 * one at a time for each open file. */
#ifndef FS_CONTROL_CLIENT_DRAFT_H
#define FS_CONTROL_CLIENT_DRAFT_H

#include <sys/types.h>

#include "base/bytes.h"
#include "base/check.h"

struct draft_target {
	int handle;    /* any open directory of the mount */
	int directory; /* of the new file; it may be opened with O_PATH */
	const char *name;
	mode_t mode;	/* the umask or the default ACL applies */
	uint32_t flags; /* enum raftfs_create_flags */
};

/* -EEXIST, -EBUSY: the name exists. */
[[nodiscard]] int draft_create(const struct draft_target *t,
			       struct bytes content);
/* fd is open for writing. -ECANCELED: the file has another version, or no name;
 * -EAGAIN: it is about to change. */
[[nodiscard]] int draft_replace(int fd, uint64_t version, struct bytes content);

/* May the change for which these functions have returned rc still take effect? If
 * not, nothing has changed. */
bool draft_is_in_doubt(int rc);

#endif
