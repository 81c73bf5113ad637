/* SPDX-License-Identifier: Apache-2.0 */
/* The path is followed name by name. Each directory is opened with O_PATH,
 * which sends no request to its filesystem. Its device number is compared with
 * the table of mounts before any name is looked up in it. */
#include "base/os/path_walk.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/os/descriptors.h"
#include "base/os/mount_table.h"

enum { LINKS_MAX = 40 }; /* the limit of the kernel */

/* The present position in the path. */
struct walk {
	int fd;	    /* the directory reached; -1: the path ends here */
	char *rest; /* owned: the names that remain */
	unsigned links;
};

typedef bool (*device_test)(dev_t device, const char *text);

static bool has_number(dev_t device, const char *number)
{
	char own[32];

	snprintf(own, sizeof own, "%u:%u", major(device), minor(device));
	return strcmp(own, number) == 0;
}

static bool passes(int fd, device_test test, const char *text)
{
	struct statx st;

	return statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_TYPE,
		     &st) == 0 &&
	       test(makedev(st.stx_dev_major, st.stx_dev_minor), text);
}

static void go_to(struct walk *w, int fd)
{
	descriptors_close_one(&w->fd);
	w->fd = fd;
}

static void go_to_root(struct walk *w)
{
	go_to(w, open("/", O_PATH | O_DIRECTORY | O_CLOEXEC));
}

/* Put the target of the link before the names that remain. */
static void follow(struct walk *w, int link)
{
	char text[PATH_MAX];
	ssize_t size = readlinkat(link, "", text, sizeof text - 1);
	char *rest;

	close(link);
	if (size <= 0 || ++w->links > LINKS_MAX) {
		go_to(w, -1);
		return;
	}
	text[size] = '\0';
	rest = mem_printf("%s/%s", text, w->rest);
	mem_free(w->rest);
	w->rest = rest;
	if (text[0] == '/') {
		go_to_root(w);
	}
}

static void step(struct walk *w)
{
	size_t size = strcspn(w->rest, "/");
	CLEANUP(mem_release) char *name =
		mem_printf("%.*s", (int)size, w->rest);
	struct statx st;
	int next;

	memmove(w->rest, w->rest + size, strlen(w->rest + size) + 1);
	next = openat(w->fd, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	if (next >= 0 &&
	    statx(next, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_TYPE,
		  &st) == 0 &&
	    S_ISLNK(st.stx_mode)) {
		follow(w, next);
	} else {
		go_to(w, next);
	}
}

static bool goes_up(const char *rest)
{
	return strcmp(rest, "..") == 0 || strncmp(rest, "../", 3) == 0;
}

static bool enters(const char *path, device_test test, const char *text)
{
	struct walk w = {.fd = -1, .rest = mem_strdup(path)};
	bool found = false;

	go_to_root(&w);
	while (w.fd >= 0 && !found) {
		size_t slashes = strspn(w.rest, "/");

		memmove(w.rest, w.rest + slashes, strlen(w.rest + slashes) + 1);
		/* A path such as MOUNT/.. does not enter the mount. */
		found = !goes_up(w.rest) && passes(w.fd, test, text);
		if (w.rest[0] == '\0') {
			break;
		}
		if (!found) {
			step(&w);
		}
	}
	go_to(&w, -1);
	mem_free(w.rest);
	return found;
}

bool path_walk_enters(const char *path, const char *type)
{
	return enters(path, mount_table_has, type);
}

bool path_walk_enters_own(const char *path, const char *mountpoint)
{
	struct mount_table_mount top;

	return mount_table_at(mountpoint, &top) && top.is_own &&
	       enters(path, has_number, top.device);
}
