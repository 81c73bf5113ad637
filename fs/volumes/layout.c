/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/volumes/layout.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/os/descriptors.h"
#include "fs/control/ioctl.h"

enum { OPEN_FLAGS = O_RDONLY | O_DIRECTORY | O_CLOEXEC };

int layout_descend(const struct layout *l, int parent, const char *name)
{
	int fd = openat(parent, name, OPEN_FLAGS | O_NOFOLLOW);
	struct stat st;
	int rc;

	if (fd < 0) {
		return errno == ELOOP ? -ENOTDIR : -errno;
	}
	rc = fstat(fd, &st) != 0 ? -errno : st.st_dev != l->device ? -EXDEV : 0;
	if (rc != 0) {
		close(fd);
	}
	return rc != 0 ? rc : fd;
}

/* With an ACL, the group bits are its mask, so they cover the named users too. */
static int check_owner(int fd, mode_t excusing_bit)
{
	struct stat st;

	if (fstat(fd, &st) != 0) {
		return -errno;
	}
	if (st.st_uid != 0 && st.st_uid != geteuid()) {
		return LAYOUT_UNSAFE;
	}
	if ((st.st_mode & (S_IWGRP | S_IWOTH)) == 0) {
		return 0;
	}
	return (st.st_mode & excusing_bit) != 0 ? 0 : LAYOUT_UNSAFE;
}

/* mkdir(2) of an existing directory needs a quorum, so look first. With the mode 0,
 * nothing is made. */
static int enter(const struct layout *l, int parent, const char *name,
		 mode_t mode, int *fd)
{
	*fd = layout_descend(l, parent, name);
	if (*fd == -ENOENT && mode != 0) {
		if (mkdirat(parent, name, mode) != 0 && errno != EEXIST) {
			return -errno;
		}
		*fd = layout_descend(l, parent, name);
	}
	if (*fd == -ENOTDIR || *fd == -EXDEV) {
		return LAYOUT_UNSAFE;
	}
	return *fd < 0 ? *fd : check_owner(*fd, 0);
}

/* In a sticky directory, other users cannot replace what belongs to root. */
static int check_mount(struct layout *l, int fd)
{
	struct raftfs_info info = {};
	struct stat st;

	if (ioctl(fd, RAFTFS_INFO, &info) != 0 && errno != ENOTTY &&
	    errno != EINVAL && errno != ENOSYS) {
		return -errno;
	}
	if (info.session_ms == 0) {
		return LAYOUT_NOT_MOUNTED;
	}
	if (fstat(fd, &st) != 0) {
		return -errno;
	}
	l->device = st.st_dev;
	return check_owner(fd, S_ISVTX);
}

static int enter_all(struct layout *l, int mount, const char *directory)
{
	int rc = enter(l, mount, directory, 0755, &l->volumes);

	if (rc == 0) {
		rc = enter(l, l->volumes, ".plugin", 0700, &l->own);
	}
	if (rc == 0) {
		rc = enter(l, l->own, "uses", 0700, &l->uses);
	}
	if (rc == 0) {
		rc = enter(l, l->own, "trash", 0700, &l->trash);
	}
	return rc;
}

int layout_open(struct layout *l, const struct layout_place *place)
{
	int mount = open(place->mount, OPEN_FLAGS);
	int rc;

	*l = (struct layout){.volumes = -1, .own = -1, .uses = -1, .trash = -1};
	if (mount < 0) {
		return errno == ENOENT ? LAYOUT_NOT_MOUNTED : -errno;
	}
	rc = check_mount(l, mount);
	if (rc == 0) {
		rc = enter_all(l, mount, place->directory);
	}
	close(mount);
	return rc;
}

void layout_close(struct layout *l)
{
	descriptors_close_one(&l->volumes);
	descriptors_close_one(&l->own);
	descriptors_close_one(&l->uses);
	descriptors_close_one(&l->trash);
}

int layout_open_removed(const struct layout *l, bool may_make)
{
	int fd = -1;
	int rc = enter(l, l->own, "removed", may_make ? 0700 : 0, &fd);

	if (rc != 0) {
		descriptors_close_one(&fd);
	}
	return rc != 0 ? rc : fd;
}

uint64_t layout_random(void)
{
	uint64_t number;

	CHECK(getrandom(&number, sizeof number, 0) == sizeof number);
	return number;
}

int layout_barrier(const struct layout *l)
{
	uint64_t version;

	return ioctl(l->volumes, RAFTFS_FILE_VERSION, &version) == 0 ? 0
								     : -errno;
}

bool layout_is_away(int rc)
{
	return rc == LAYOUT_NOT_MOUNTED || rc == -ENOTCONN ||
	       rc == -ECONNABORTED || rc == -ESHUTDOWN || rc == -ENOMEM ||
	       rc == -ETIMEDOUT;
}

/* Ask the nearest directory that exists. */
static bool is_on_raftfs(const char *path)
{
	struct raftfs_info info = {};
	CLEANUP(mem_release) char *copy = mem_strdup(path);
	char *at = copy;
	int fd;

	while ((fd = open(at, OPEN_FLAGS)) < 0 && strcmp(at, ".") != 0 &&
	       strcmp(at, "/") != 0) {
		at = dirname(at);
	}
	(void)ioctl(fd, RAFTFS_INFO, &info);
	descriptors_close_one(&fd);
	return info.session_ms != 0;
}

/* The comparison also works while the tree is not mounted. */
bool layout_contains(const struct layout_place *place, const char *path)
{
	size_t size = strlen(place->mount);

	return (strncmp(path, place->mount, size) == 0 &&
		(path[size] == '/' || path[size] == '\0')) ||
	       is_on_raftfs(path);
}

bool layout_lacks_keep_mount(const struct layout_place *place)
{
	CLEANUP(mem_release) char *path =
		mem_printf("%s/.raftfs/status", place->mount);
	FILE *status = fopen(path, "re");
	bool is_lacking = false;
	char line[256];

	if (status == nullptr) {
		return false;
	}
	while (!is_lacking && fgets(line, sizeof line, status) != nullptr) {
		is_lacking = strcmp(line, "keep-mount: no\n") == 0;
	}
	fclose(status);
	return is_lacking;
}

/* ENOMEM is what a look-up gets from a mount that is kept without a daemon. */
static const char *cause_of(int rc)
{
	switch (rc) {
	case LAYOUT_NOT_MOUNTED:
		return "raftfs is not mounted; start the node";
	case -ENOTCONN:
	case -ECONNABORTED:
	case -ESHUTDOWN:
	case -ENOMEM:
		return "the node does not run; start it";
	case -EROFS:
		return "there is no quorum, or the mount is read-only; see "
		       "raftfsctl health";
	case -ETIMEDOUT:
		return "there is no quorum, or the node does not run; see "
		       "raftfsctl health";
	case -ENOSPC:
		return "the tree or a disk is full; delete files through the "
		       "mount, or see raftfsctl limits and raftfsctl health";
	case -EDQUOT:
		return "the tree has too many registered files; see "
		       "raftfs-limits(7)";
	default:
		return strerror(-rc);
	}
}

void layout_explain(const struct layout_place *place, int rc,
		    struct buffer *problem)
{
	if (rc != LAYOUT_UNSAFE) {
		buffer_printf(problem, "%s: %s", place->mount, cause_of(rc));
		return;
	}
	buffer_printf(problem,
		      "%s: this, %s and %s/.plugin must be directories of the "
		      "tree that only root can change; check owners, modes and "
		      "symbolic links",
		      place->mount, place->directory, place->directory);
}
