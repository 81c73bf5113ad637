/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/paths/link_walk.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"

enum { LINKS_MAX = 40 }; /* as in path_resolution(7) */

bool link_walk_cut_name(char *path)
{
	char *slash = strrchr(path, '/');

	if (path[1] == '\0') {
		return false;
	}
	slash[slash == path ? 1 : 0] = '\0';
	return true;
}

static int append_name(char path[PATH_MAX], const char *name, size_t size)
{
	size_t used = strcmp(path, "/") == 0 ? 0 : strlen(path);

	if (size > NAME_MAX || used + 1 + size >= PATH_MAX) {
		return ENAMETOOLONG;
	}
	path[used] = '/';
	memcpy(path + used + 1, name, size);
	path[used + 1 + size] = '\0';
	return 0;
}

/* If w->done ends in a symbolic link, put its target in front of the rest. */
static int follow_link(struct link_walk *w)
{
	char target[PATH_MAX];
	ssize_t size = readlink(w->done, target, sizeof target);
	size_t rest_size = strlen(w->rest) + 1;

	if (size <= 0) {
		return size == 0 || errno == EINVAL || errno == ENOENT ? 0
								       : errno;
	}
	if (++w->link_count > LINKS_MAX) {
		return ELOOP;
	}
	if ((size_t)size + rest_size > sizeof w->rest) {
		return ENAMETOOLONG;
	}
	if (w->links != nullptr) {
		buffer_printf(w->links, "%s%c%.*s%c", w->done, '\0', (int)size,
			      target, '\0');
	}
	memmove(w->rest + size, w->rest, rest_size);
	memcpy(w->rest, target, (size_t)size);
	(void)link_walk_cut_name(w->done);
	if (target[0] == '/') {
		memcpy(w->done, "/", 2);
	}
	return 0;
}

static bool is_missing(const char *path)
{
	struct stat st;

	return stat(path, &st) != 0 && errno == ENOENT;
}

static int go_up(struct link_walk *w)
{
	const char *slash = strrchr(w->done, '/');

	if (slash == nullptr || strcmp(slash, "/..") == 0) {
		return append_name(w->done, "..", 2);
	}
	w->skips_missing |= is_missing(w->done);
	(void)link_walk_cut_name(w->done);
	return 0;
}

/* Move the first name of the rest to w->done. */
static int walk_name(struct link_walk *w)
{
	const char *name = w->rest + strspn(w->rest, "/");
	size_t size = strcspn(name, "/");
	int error = 0;

	w->needs_directory = size <= 2 && strncmp(name, "..", size) == 0;
	if (w->needs_directory && size == 2) {
		error = go_up(w);
	} else if (!w->needs_directory) {
		error = append_name(w->done, name, size);
	}
	memmove(w->rest, name + size, strlen(name + size) + 1);
	return error != 0 || (w->rest[0] == '\0' && !w->follows_last)
		       ? error
		       : follow_link(w);
}

/* The kernel goes first, because it refuses more than readlink(2) does: links of
 * other users in /tmp, for example.
 *
 * A relative path stays relative. getcwd(3) gives the name that the kernel has
 * cached, which another node may have changed or given to another directory. */
int link_walk(struct link_walk *w, const char *typed)
{
	size_t size = strlen(typed);
	struct stat st;
	int error = 0;

	if (fstatat(AT_FDCWD, typed, &st,
		    w->follows_last ? 0 : AT_SYMLINK_NOFOLLOW) != 0 &&
	    (errno != ENOENT || size == 0)) {
		return errno;
	}
	CHECK(size < sizeof w->rest); /* else that call has failed */
	memcpy(w->rest, typed, size + 1);
	w->done[0] = typed[0] == '/' ? '/' : '.';
	while (error == 0 && w->rest[0] != '\0') {
		error = walk_name(w);
	}
	return error;
}
