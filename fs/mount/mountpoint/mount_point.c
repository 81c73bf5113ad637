/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the mount point before the mount, and removes a dead mount of an
 * earlier run.
 *
 * A daemon that was killed leaves its mount behind. Every request to it then
 * fails with ENOTCONN. Only such a mount is removed, and only if
 * its type is fuse.raftfs. */
#include <errno.h>
#include <spawn.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/os/mount_table.h"
#include "base/status.h"
#include "fs/mount/mount.h"
#include "fs/mount/mountpoint/mount_point.h"

static bool is_own_mount(const char *mountpoint)
{
	struct mount_table_mount mount;

	return mount_table_at(mountpoint, &mount) && mount.is_own;
}

/* stat(2) would not do, because the kernel may answer it from its cache. */
bool mount_point_is_dead(const char *mountpoint)
{
	struct statvfs unused;

	return is_own_mount(mountpoint) && statvfs(mountpoint, &unused) != 0 &&
	       (errno == ENOTCONN || errno == ECONNABORTED);
}

int mount_point_detach(const char *mountpoint)
{
	char *argv[] = {(char[]){"fusermount3"}, (char[]){"-u"}, (char[]){"-z"},
			mem_strdup(mountpoint), NULL};
	extern char **environ;
	pid_t pid;
	int rc;
	int wstatus = 0;

	rc = umount2(mountpoint, MNT_DETACH | UMOUNT_NOFOLLOW);
	if (rc != 0) { /* not root */
		rc = posix_spawnp(&pid, argv[0], NULL, NULL, argv, environ);
		while (rc == 0 && waitpid(pid, &wstatus, 0) < 0) {
			rc = errno == EINTR ? 0 : -1;
		}
		rc = rc == 0 && wstatus == 0 ? 0 : -1;
	}
	mem_free(argv[3]);
	return rc;
}

static int refuse_stat(const char *mountpoint, int error,
		       struct buffer *problem)
{
	switch (error) {
	case ENOENT:
		buffer_printf(problem, "mount point %s does not exist",
			      mountpoint);
		return STATUS_NOT_FOUND;
	case ENOTDIR:
		buffer_printf(problem, "mount point %s is not a directory",
			      mountpoint);
		return STATUS_INVALID;
	case EACCES:
		buffer_printf(problem, "no rights to reach the mount point %s",
			      mountpoint);
		return STATUS_DENIED;
	default:
		buffer_printf(problem, "mount point %s: %s", mountpoint,
			      strerror(error));
		return STATUS_IO;
	}
}

/* The container or the kernel may lack /dev/fuse, or the user may not be
 * allowed to use it. */
static int refuse_device(struct buffer *problem)
{
	if (access("/dev/fuse", R_OK | W_OK) == 0) {
		return 0;
	}
	if (errno == EACCES) {
		buffer_printf(problem,
			      "no right to open /dev/fuse: this user must be "
			      "able to read and write it (usually its mode is "
			      "0666)");
		return STATUS_DENIED;
	}
	buffer_printf(problem,
		      "/dev/fuse is missing: load the fuse module (modprobe "
		      "fuse), or give the container --device /dev/fuse");
	return STATUS_NOT_FOUND;
}

/* fusermount3 mounts for a user only where that user can write. */
static int refuse_user(const char *mountpoint, struct buffer *problem)
{
	if (geteuid() == 0 || access(mountpoint, W_OK) == 0) {
		return 0;
	}
	buffer_printf(problem,
		      "no right to mount at %s: a user must be able to write "
		      "there",
		      mountpoint);
	return STATUS_DENIED;
}

int mount_point_prepare(const char *mountpoint, struct buffer *problem)
{
	struct stat st;
	int rc = refuse_device(problem);

	if (rc != 0) {
		return rc;
	}
	if (mount_point_is_dead(mountpoint)) {
		/* With auto_unmount, another process may be faster. */
		if (mount_point_detach(mountpoint) != 0 &&
		    is_own_mount(mountpoint)) {
			buffer_printf(problem,
				      "a dead mount is at %s and cannot be "
				      "cleared: umount -l %s",
				      mountpoint, mountpoint);
			return STATUS_DENIED;
		}
		log_info("cleared the dead mount of an earlier run at %s",
			 mountpoint);
	}
	if (stat(mountpoint, &st) != 0) {
		return refuse_stat(mountpoint, errno, problem);
	}
	if (!S_ISDIR(st.st_mode)) {
		return refuse_stat(mountpoint, ENOTDIR, problem);
	}
	if (is_own_mount(mountpoint)) {
		buffer_printf(problem, "raftfs is already mounted at %s",
			      mountpoint);
		return STATUS_BUSY;
	}
	return refuse_user(mountpoint, problem);
}
