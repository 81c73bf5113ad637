/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/options/path.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/os/proc.h"
#include "base/status.h"

static const char *first_directory; /* nullptr: the working directory */

void path_set_directory(const char *directory)
{
	first_directory = directory;
}

/* Skip the first name of the path if it is this one. */
static bool skip_name(const char **path, const char *name)
{
	size_t size = strlen(name);

	if (strcspn(*path, "/") != size || strncmp(*path, name, size) != 0) {
		return false;
	}
	*path += size + strspn(*path + size, "/");
	return true;
}

/* Leading dots are resolved without a look-up. The directory may be the mount
 * point, and a successor would wait for itself if it looked there. */
char *path_absolute(const char *path)
{
	char here[PATH_MAX];

	if (path[0] == '/') {
		return mem_strdup(path);
	}
	if (first_directory != nullptr) {
		snprintf(here, sizeof here, "%s", first_directory);
	} else if (getcwd(here, sizeof here) == nullptr) {
		return mem_strdup(path);
	}
	while (skip_name(&path, ".")) {
	}
	while (here[0] == '/' && skip_name(&path, "..")) {
		*strrchr(here, '/') = '\0';
	}
	return mem_printf("%s/%s", strcmp(here, "/") == 0 ? "" : here, path);
}

char *path_reachable(const char *path)
{
	return first_directory != nullptr ? path_absolute(path)
					  : mem_strdup(path);
}

/* realpath(3) may send a request to the mount at the end of the path, so the
 * kernel is asked for the path of a directory. */
static bool resolve(const char *path, char real[PATH_MAX])
{
	int fd = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
	char link[16];
	bool is_known = false;

	if (fd >= 0) {
		snprintf(link, sizeof link, "fd/%d", fd);
		is_known = proc_read_link(PROC_SELF, link, real, PATH_MAX);
		close(fd);
	}
	if (!is_known) {
		return realpath(path, real) != nullptr;
	}
	return true;
}

/* A missing directory or a dead mount has no real path. Then the longest part
 * that has one is resolved, and the rest is appended. */
char *path_resolved(const char *path)
{
	char *whole = path_absolute(path);
	char real[PATH_MAX];
	size_t size = strlen(whole);
	char *result = nullptr;

	while (size > 1 && (whole[size - 1] == '/' ||
			    strcmp(whole + size - 2, "/.") == 0)) {
		whole[--size] = '\0';
	}
	if (resolve(whole, real)) {
		result = mem_strdup(real);
	}
	for (; result == nullptr && size > 0; size--) {
		if (whole[size] != '/' || whole[size + 1] == '\0') {
			continue;
		}
		whole[size] = '\0';
		if (resolve(whole, real)) {
			result = mem_printf("%s/%s",
					    strcmp(real, "/") == 0 ? "" : real,
					    whole + size + 1);
		}
		whole[size] = '/';
	}
	if (result == nullptr) {
		return whole; /* nothing of it exists but the root */
	}
	mem_free(whole);
	return result;
}

int path_make_parents(const char *path, struct buffer *problem)
{
	CLEANUP(mem_release) char *copy = mem_strdup(path);
	char *slash = copy;
	int rc = 0;

	while (rc == 0 && (slash = strchr(slash + 1, '/')) != nullptr) {
		*slash = '\0';
		if (mkdir(copy, 0755) != 0 && errno != EEXIST &&
		    access(copy, F_OK) != 0) {
			buffer_printf(problem,
				      "cannot make the directory %s: %s", copy,
				      status_errno_text(errno));
			rc = STATUS_DENIED;
		}
		*slash = '/';
	}
	return rc;
}

int path_make_directory(const char *path, struct buffer *problem)
{
	CLEANUP(mem_release) char *inside = mem_printf("%s/", path);

	return path_make_parents(inside, problem);
}

bool path_is_within(const char *path, const char *directory)
{
	size_t size = strlen(directory);

	if (size == 1) {
		return true; /* the root holds everything */
	}
	return strncmp(path, directory, size) == 0 &&
	       (path[size] == '\0' || path[size] == '/');
}
