/* SPDX-License-Identifier: Apache-2.0 */
/* layout.h - the directories of the plugin in the tree.
 *
 *   MOUNT/volumes/NAME              a volume
 *   MOUNT/volumes/.plugin/uses/     a registered file for each use
 *   MOUNT/volumes/.plugin/removed/  volumes that can be brought back (removed.h)
 *   MOUNT/volumes/.plugin/trash/    volumes that are being made or deleted
 *
 *   LY1  Nothing is made before the open MOUNT has shown that it is on raftfs. All
 *        later calls go through descriptors, follow no symbolic link, and enter no
 *        other filesystem. So nothing reaches the local disk.
 *   LY2  Only root can change these directories. Docker follows the path of a volume
 *        as root, so whoever could redirect it could mount any directory of the host.
 *
 * A layout is open only for one task, so that an idle plugin does not keep the mount
 * busy. The functions block while the daemon does not answer. Any thread. */
#ifndef FS_VOLUMES_LAYOUT_H
#define FS_VOLUMES_LAYOUT_H

#include <sys/types.h>

#include "base/bytes.h"
#include "base/check.h"

struct layout_place {
	const char *mount; /* the absolute path of a directory of the tree */
	const char *directory; /* the name of the volumes' directory in it */
};

struct layout {
	dev_t device;
	int volumes;
	int own; /* .plugin */
	int uses;
	int trash;
};

/* Errors beside negative errnos. */
enum {
	LAYOUT_NOT_MOUNTED = -10000,
	LAYOUT_UNSAFE =
		-10001, /* someone other than root could redirect a volume (LY1, LY2) */
};

/* Open the directories, and make those that are missing. Return 0 or an error. Call
 * layout_close() in either case. */
[[nodiscard]] int layout_open(struct layout *l,
			      const struct layout_place *place);
void layout_close(struct layout *l);
/* Return a descriptor of .plugin/removed, or an error. Only a removal makes it. */
[[nodiscard]] int layout_open_removed(const struct layout *l, bool may_make);
/* Open a subdirectory as LY1 requires. Return a descriptor or a negative errno.
 * -ENOTDIR: it is a symbolic link or a file; -EXDEV: something is mounted on it. */
[[nodiscard]] int layout_descend(const struct layout *l, int parent,
				 const char *name);
/* For a name that no other node chooses. */
uint64_t layout_random(void);
/* Wait until a quorum confirms that this node is current, whatever --reads says.
 * Return 0 or a negative errno. */
[[nodiscard]] int layout_barrier(const struct layout *l);
/* Does this error mean that the node is stopped, or cannot answer yet? */
bool layout_is_away(int rc);
/* Is this path in a tree, or would it be if it were made? */
bool layout_contains(const struct layout_place *place, const char *path);
/* False also if the status cannot be read, as in a subdirectory of the tree. */
bool layout_lacks_keep_mount(const struct layout_place *place);
/* Append the cause of one of these errors, and what to do about it. */
void layout_explain(const struct layout_place *place, int rc,
		    struct buffer *problem);

#endif
