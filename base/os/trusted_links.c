/* SPDX-License-Identifier: Apache-2.0 */
/* The path is followed name by name, and each name is opened once. The owner and
 * the text of a link are read from that descriptor, so it does not matter if the
 * link is exchanged meanwhile. */
#include "base/os/trusted_links.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/mem.h"

enum { LINKS_MAX = 40 }; /* the limit of the kernel; it bounds the recursion */

struct resolution {
	unsigned link_count;
	struct buffer *refusal;
};

/* All functions return a new descriptor or a negative errno. */
static int resolve(struct resolution *r, int start, const char *path);

static int open_at(int dir, const char *name, int flags)
{
	int fd = openat(dir, name, flags | O_CLOEXEC);

	return fd >= 0 ? fd : -errno;
}

/* The text of a link such as /proc/PID/root is not where it leads. No user can
 * exchange a link there, so the kernel may follow it. */
static int open_target(struct resolution *r, int dir, const char *name,
		       int link)
{
	struct statfs filesystem;
	char text[PATH_MAX];
	ssize_t size;

	if (++r->link_count > LINKS_MAX) {
		return -ELOOP;
	}
	if (fstatfs(link, &filesystem) == 0 &&
	    filesystem.f_type == PROC_SUPER_MAGIC) {
		return open_at(dir, name, O_PATH | O_DIRECTORY);
	}
	size = readlinkat(link, "", text, sizeof text - 1);
	if (size < 0) {
		return -errno;
	}
	text[size] = '\0';
	return resolve(r, dir, text);
}

static int follow(struct resolution *r, int dir, const char *name, int link)
{
	struct stat own, target;
	int fd, error = EACCES;

	if (fstat(link, &own) != 0) {
		return -errno;
	}
	fd = S_ISLNK(own.st_mode) ? open_target(r, dir, name, link) : -ENOTDIR;
	if (fd < 0 || own.st_uid == 0 || own.st_uid == geteuid()) {
		return fd;
	}
	if (fstat(fd, &target) != 0) {
		error = errno;
	} else if (target.st_uid == own.st_uid) {
		return fd;
	} else {
		buffer_printf(r->refusal,
			      "the symbolic link '%s' belongs to uid %u, but "
			      "its target to uid %u",
			      name, own.st_uid, target.st_uid);
	}
	close(fd);
	return -error;
}

/* Only with O_DIRECTORY does the kernel mount what is mounted on demand. */
static int enter(struct resolution *r, int dir, const char *name)
{
	int fd = open_at(dir, name, O_PATH | O_NOFOLLOW | O_DIRECTORY);
	int link;

	if (fd != -ENOTDIR) {
		return fd;
	}
	link = open_at(dir, name, O_PATH | O_NOFOLLOW);
	if (link < 0) {
		return link;
	}
	fd = follow(r, dir, name, link);
	close(link);
	return fd;
}

static int resolve(struct resolution *r, int start, const char *path)
{
	CLEANUP(mem_release) char *names = mem_strdup(path);
	char *rest = names;
	const char *name;
	int fd = path[0] == '\0'
			 ? -ENOENT
			 : open_at(start, path[0] == '/' ? "/" : ".", O_PATH);

	while (fd >= 0 && (name = strsep(&rest, "/")) != nullptr) {
		int dir = fd;

		if (name[0] != '\0') {
			fd = enter(r, dir, name);
			close(dir);
		}
	}
	return fd;
}

int trusted_links_open(const char *path, struct buffer *refusal)
{
	struct resolution r = {.refusal = refusal};
	int dir = resolve(&r, AT_FDCWD, path);
	int fd;

	if (dir < 0) {
		return dir;
	}
	fd = open_at(dir, ".", O_RDONLY | O_DIRECTORY);
	close(dir);
	return fd;
}
