/* SPDX-License-Identifier: Apache-2.0 */
#include "base/os/covered_dir.h"

#include <dirent.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <linux/mount.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/os/descriptors.h"

enum {
	NAMED = 3,
	OPEN_FLAGS = O_RDONLY | O_DIRECTORY | O_CLOEXEC,
	ZFS_MAGIC = 0x2fc12fc1, /* not in the kernel's headers */
};

static bool is_dots(const char *name)
{
	return strcmp(name, ".") == 0 || strcmp(name, "..") == 0;
}

/* Count the entries, and name the first ones unless `names` is nullptr. -1: the
 * directory cannot be opened. */
static int list(int at, const char *path, struct buffer *names)
{
	int fd = openat(at, path, OPEN_FLAGS);
	DIR *dir = fd >= 0 ? fdopendir(fd) : nullptr;
	const struct dirent *entry;
	int count = 0;

	if (dir == nullptr) {
		descriptors_close_one(&fd);
		return -1;
	}
	while (count < COVERED_DIR_COUNT_MAX &&
	       (entry = readdir(dir)) != nullptr) {
		if (!is_dots(entry->d_name) && ++count <= NAMED &&
		    names != nullptr) {
			buffer_printf(names, "%s'%s'", count > 1 ? ", " : "",
				      entry->d_name);
		}
	}
	closedir(dir);
	return count;
}

void covered_dir_measure(const char *mountpoint, struct covered_dir *dir,
			 struct buffer *names)
{
	int count = list(AT_FDCWD, mountpoint, names);
	struct stat st;

	*dir = (struct covered_dir){};
	if (count >= 0 && stat(mountpoint, &st) == 0) {
		*dir = (struct covered_dir){st.st_dev, st.st_ino,
					    (uint64_t)count};
	}
	if (count > NAMED && names != nullptr) {
		buffer_printf(names, " and %s%d more",
			      count == COVERED_DIR_COUNT_MAX ? "over " : "",
			      count - NAMED);
	}
}

static bool is_local(int fd)
{
	struct statfs fs;

	if (fstatfs(fd, &fs) != 0) {
		return false;
	}
	switch (fs.f_type) {
	case EXT4_SUPER_MAGIC:
	case XFS_SUPER_MAGIC:
	case BTRFS_SUPER_MAGIC:
	case F2FS_SUPER_MAGIC:
	case ZFS_MAGIC:
	case TMPFS_MAGIC:
	case OVERLAYFS_SUPER_MAGIC:
		return true;
	default:
		return false;
	}
}

static bool is_measured(int fd, const struct covered_dir *dir)
{
	struct stat st;

	return dir->inode == 0 ||
	       (fstat(fd, &st) == 0 && st.st_dev == dir->device &&
		st.st_ino == dir->inode);
}

/* A clone of the parent's mount has none of the mounts in it. It is in no
 * namespace, so it keeps nobody from unmounting the parent. */
static int open_below(const char *mountpoint)
{
	const char *name = strrchr(mountpoint, '/') + 1;
	CLEANUP(mem_release) char *parent =
		mem_printf("%.*s", (int)(name - mountpoint), mountpoint);
	int clone = (int)syscall(SYS_open_tree, AT_FDCWD, parent,
				 OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
	int fd = -1;

	if (clone >= 0) {
		fd = openat(clone, name, OPEN_FLAGS | O_NOFOLLOW);
		close(clone);
	}
	return fd;
}

void covered_dir_measure_below(const char *mountpoint, struct covered_dir *dir)
{
	int fd = open_below(mountpoint);
	int count = fd >= 0 && is_local(fd) ? list(fd, ".", nullptr) : -1;
	struct stat st;

	*dir = (struct covered_dir){};
	if (count >= 0 && fstat(fd, &st) == 0) {
		*dir = (struct covered_dir){st.st_dev, st.st_ino,
					    (uint64_t)count};
	}
	descriptors_close_one(&fd);
}

int covered_dir_open(const char *mountpoint, const struct covered_dir *dir)
{
	int fd = open_below(mountpoint);

	if (fd >= 0 && !(is_local(fd) && is_measured(fd, dir))) {
		close(fd);
		return -1;
	}
	return fd;
}

int covered_dir_count(int fd)
{
	return list(fd, ".", nullptr);
}

void covered_dir_seal(const char *mountpoint)
{
	char *real = realpath(mountpoint, nullptr);
	int fd = real != nullptr
			 ? covered_dir_open(real, &(struct covered_dir){})
			 : -1;
	int flags = 0;

	if (fd >= 0 && ioctl(fd, FS_IOC_GETFLAGS, &flags) == 0) {
		flags |= FS_IMMUTABLE_FL;
		(void)ioctl(fd, FS_IOC_SETFLAGS, &flags);
	}
	descriptors_close_one(&fd);
	free(real);
}
