/* SPDX-License-Identifier: Apache-2.0 */
#include "base/directory.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/mem.h"
#include "base/os/descriptors.h"
#include "base/status.h"

enum { DEPTH_MAX = 8 };

int directory_sync(const char *path)
{
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int rc = 0;

	if (fd < 0) {
		return status_of_errno(errno);
	}
	if (fsync(fd) != 0) {
		rc = status_of_errno(errno);
	}
	descriptors_close_one(&fd);
	return rc;
}

int directory_sync_name(const char *path)
{
	const char *slash = strrchr(path, '/');
	char *parent;
	int rc;

	if (slash == nullptr) {
		return directory_sync(".");
	}
	parent = slash == path ? mem_strdup("/")
			       : mem_printf("%.*s", (int)(slash - path), path);
	rc = directory_sync(parent);
	mem_free(parent);
	return rc;
}

int directory_make(const char *path)
{
	return mkdir(path, 0700) == 0 ? directory_sync_name(path)
				      : status_of_errno(errno);
}

int directory_move(const char *from, const char *to)
{
	int rc;

	if (rename(from, to) != 0) {
		return status_of_errno(errno);
	}
	rc = directory_sync_name(to);
	return rc == 0 ? directory_sync_name(from) : rc;
}

static bool is_dots(const char *name)
{
	return strcmp(name, ".") == 0 || strcmp(name, "..") == 0;
}

/* Remove everything in the directory. fd is closed in any case. */
static int empty(int fd, int depth)
{
	DIR *dir = fdopendir(fd);
	const struct dirent *d;
	int rc = 0;

	if (dir == nullptr) {
		rc = status_of_errno(errno);
		descriptors_close_one(&fd);
		return rc;
	}
	while (rc == 0 && (d = readdir(dir)) != nullptr) {
		int inner;

		if (is_dots(d->d_name) || unlinkat(fd, d->d_name, 0) == 0) {
			continue;
		}
		if (errno != EISDIR || depth == DEPTH_MAX) {
			rc = status_of_errno(errno);
			break;
		}
		inner = openat(fd, d->d_name,
			       O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
		rc = inner < 0 ? status_of_errno(errno)
			       : empty(inner, depth + 1);
		if (rc == 0 && unlinkat(fd, d->d_name, AT_REMOVEDIR) != 0) {
			rc = status_of_errno(errno);
		}
	}
	closedir(dir);
	return rc;
}

static int remove_now(const char *path)
{
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
	int rc;

	if (fd < 0) {
		return errno == ENOENT ? 0 : status_of_errno(errno);
	}
	rc = empty(fd, 0);
	if (rc == 0 && rmdir(path) != 0) {
		rc = status_of_errno(errno);
	}
	return rc;
}

int directory_remove(const char *path)
{
	CLEANUP(mem_release) char *gone = mem_printf("%s.gone", path);
	int rc = remove_now(gone); /* left by a crash during a removal */

	if (rc == 0 && rename(path, gone) != 0) {
		rc = errno == ENOENT ? 0 : status_of_errno(errno);
	} else if (rc == 0) {
		rc = directory_sync_name(gone);
		rc = rc == 0 ? remove_now(gone) : rc;
		rc = rc == 0 ? directory_sync_name(gone) : rc;
	}
	return rc;
}

/* Append all names, each with its NUL. */
static int read_names(const char *path, struct buffer *names)
{
	DIR *dir = opendir(path);
	const struct dirent *d;
	int rc = 0;

	if (dir == nullptr) {
		return status_of_errno(errno);
	}
	errno = 0;
	while ((d = readdir(dir)) != nullptr) {
		if (!is_dots(d->d_name)) {
			buffer_append(names, d->d_name, strlen(d->d_name) + 1);
		}
		errno = 0;
	}
	if (errno != 0) {
		rc = status_of_errno(errno);
	}
	closedir(dir);
	return rc;
}

int directory_list(const char *path,
		   int (*visit)(void *context, const char *name), void *context)
{
	CLEANUP(buffer_deinit) struct buffer names = {};
	int rc = read_names(path, &names);

	for (size_t at = 0; rc == 0 && at < names.size;) {
		const char *name = (const char *)names.data + at;

		rc = visit(context, name);
		at += strlen(name) + 1;
	}
	return rc;
}

bool directory_has(const char *path, const char *name)
{
	CLEANUP(mem_release) char *joined = mem_printf("%s/%s", path, name);

	return access(joined, F_OK) == 0;
}

int directory_space(const char *path, uint64_t *unused, uint64_t *total)
{
	struct statvfs s;

	if (statvfs(path, &s) != 0) {
		return status_of_errno(errno);
	}
	*unused = (uint64_t)s.f_bavail * s.f_frsize;
	*total = (uint64_t)s.f_blocks * s.f_frsize;
	return 0;
}
