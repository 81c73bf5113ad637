/* SPDX-License-Identifier: Apache-2.0 */
/* mount_table.h - reads the kernel's table of mounts, proc_pid_mountinfo(5). No
 * filesystem gets a request.
 *
 * No library serves here. getmntent(3) has neither the id, the parent, the device nor the root
 * of a mount. libmount resolves paths, which may hang in a mount, and would add libblkid and
 * libselinux to every program.
 *
 * Another mount namespace (a container, a service) may hold a copy of a mount.
 * The kernel then keeps the connection of the mount open after it was unmounted
 * here. So the device alone does not tell a daemon that it was unmounted. */
#ifndef BASE_OS_MOUNT_TABLE_H
#define BASE_OS_MOUNT_TABLE_H

#include <stdio.h>
#include <sys/types.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/os/proc.h"

#define MOUNT_TABLE_OWN_TYPE "fuse.raftfs"

enum { MOUNT_TABLE_DEVICE_BYTES = 24 };

/* One daemon hands this to the next (takeover_state.h), so its layout is
 * fixed. */
struct mount_table_mount {
	int id; /* may be reused after the unmount */
	char device
		[MOUNT_TABLE_DEVICE_BYTES]; /* "major:minor" of its filesystem */
	bool is_own;			    /* its type is fuse.raftfs */
};

struct mount_table_line {
	struct mount_table_mount mount;
	int parent;	   /* the id of the mount in which its place lies */
	const char *root;  /* its directory in its filesystem */
	const char *place; /* as the reader of the table sees it */
	const char *type;  /* of its filesystem, such as "fuse.raftfs" */
	bool is_read_only;
};

/* Reads one table line by line; for one thread. */
struct mount_table {
	FILE *file; /* nullptr: it could not be opened */
	char *text;
	size_t capacity;
};
/* Open the table of the process with this pid, or of PROC_SELF. Return 0 or an
 * errno. After an error the table reads as empty, and need not be closed. */
int mount_table_open(struct mount_table *table, pid_t pid);
/* Read the next mount. The texts in line are lent until the next call. False:
 * there are no more. */
[[nodiscard]] bool mount_table_next(struct mount_table *table,
				    struct mount_table_line *line);
void mount_table_close(struct mount_table *table);

/* The rest of this file uses the table of the calling process. */

/* Append the mount point of the first mount of raftfs, if there is one. Return
 * whether it is the only one. */
[[nodiscard]] bool mount_table_find_only(struct buffer *place);
/* Find the topmost mount at this absolute path. False: nothing is mounted
 * there, or the table cannot be read. */
[[nodiscard]] bool mount_table_at(const char *place,
				  struct mount_table_mount *mount);
/* Append the longest mount point, other than the root, that the path begins with. No name
 * is looked up. Return whether raftfs is mounted there. */
bool mount_table_above(struct bytes path, struct buffer *place);
/* Is a filesystem of this device and this type mounted? */
bool mount_table_has(dev_t device, const char *type);

/* Watches one mount; for one thread. */
struct mount_table_watch {
	struct mount_table_mount mount;
	int fd; /* POLLPRI: the table has changed; -1: nothing is watched */
};
/* Watch what is mounted at place, if it is a mount of raftfs. */
void mount_table_watch(struct mount_table_watch *watch, const char *place);
/* Watch the mount that another process has watched. */
void mount_table_watch_again(struct mount_table_watch *watch,
			     const struct mount_table_mount *mount);
/* Was the watched mount unmounted? Also true if it was only detached (umount
 * -l), or if copies of it remain elsewhere. */
[[nodiscard]] bool mount_table_is_gone(const struct mount_table_watch *watch);
/* Was it unmounted, together with every bind mount of it in this namespace? */
[[nodiscard]] bool mount_table_is_unused(const struct mount_table_watch *watch);
void mount_table_unwatch(struct mount_table_watch *watch);

#endif
