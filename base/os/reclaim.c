/* SPDX-License-Identifier: Apache-2.0 */
#include "base/os/reclaim.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/log.h"
#include "base/os/descriptors.h"

enum { DEPTH_MAX = 8 };
enum { OPEN_FLAGS = O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC };

struct walk {
	struct buffer *failure; /* nullptr: the walk changes nothing */
	bool (*is_vital)(const char *name);
	bool is_needed;
};

struct directory {
	int fd;
	unsigned depth;
	bool was_open; /* another user has chosen its names */
	bool is_closed;
};

static void walk_directory(struct walk *w, const struct directory *parent,
			   int fd, const char *name);

static void fail(struct walk *w, const char *action, const char *name)
{
	if (w->failure != nullptr && w->failure->size == 0) {
		buffer_printf(w->failure, "cannot %s '%s': %s", action, name,
			      strerror(errno));
	}
}

/* A user can also move in a file of root that the user has open. */
static bool is_exposed(const struct directory *d, const struct stat *st)
{
	bool is_shared = (st->st_mode & (S_IRWXG | S_IRWXO)) != 0 ||
			 (S_ISREG(st->st_mode) && st->st_nlink > 1);

	return st->st_uid != 0 ||
	       (d->was_open && is_shared && !S_ISLNK(st->st_mode));
}

/* --- Files ---------------------------------------------------------------- */

static bool copy_content(int from, int to, off_t size)
{
	ssize_t count = 1;

	while (size > 0 && count > 0) {
		count = sendfile(to, from, nullptr, (size_t)size);
		size -= count;
	}
	return count >= 0 && fsync(to) == 0;
}

static void replace_file(struct walk *w, int dir, const char *name, off_t size)
{
	int from = openat(dir, name, OPEN_FLAGS);
	int to = from < 0 ? -1
			  : openat(dir, RECLAIM_COPY_NAME,
				   O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
				   0600);

	if (to < 0 || !copy_content(from, to, size) ||
	    renameat(dir, RECLAIM_COPY_NAME, dir, name) != 0) {
		fail(w, "copy", name);
		(void)unlinkat(dir, RECLAIM_COPY_NAME, 0);
	}
	descriptors_close_one(&to);
	descriptors_close_one(&from);
}

static void remove_special(struct walk *w, int dir, const char *name)
{
	char target[PATH_MAX];
	ssize_t size = readlinkat(dir, name, target, sizeof target);

	if (unlinkat(dir, name, 0) != 0) {
		fail(w, "remove", name);
	} else if (size > 0) {
		log_warn("removed another user's symbolic link '%s' to '%.*s'",
			 name, (int)size, target);
	}
}

static void spare_link(struct walk *w, const char *name)
{
	if (w->failure->size == 0) {
		buffer_printf(w->failure,
			      "'%s' is another user's symbolic link", name);
	}
}

/* --- Directories ---------------------------------------------------------- */

static void enter(struct walk *w, const struct directory *d, const char *name)
{
	int fd = -1;

	errno = ELOOP;
	if (d->depth < DEPTH_MAX) {
		fd = openat(d->fd, name, OPEN_FLAGS | O_DIRECTORY);
	}
	if (fd < 0) {
		w->is_needed = true;
		fail(w, "enter", name);
		return;
	}
	walk_directory(w, d, fd, name);
	close(fd);
}

static void visit(struct walk *w, const struct directory *d, const char *name)
{
	struct stat st;

	if (fstatat(d->fd, name, &st, AT_SYMLINK_NOFOLLOW) != 0) {
		if (errno != ENOENT) {
			fail(w, "examine", name);
		}
	} else if (S_ISDIR(st.st_mode)) {
		enter(w, d, name);
	} else if (!is_exposed(d, &st)) {
		return;
	} else if (w->failure == nullptr) {
		w->is_needed = true;
	} else if (S_ISLNK(st.st_mode) && d->depth == 1 &&
		   w->is_vital != nullptr && w->is_vital(name)) {
		spare_link(w, name);
	} else if (!S_ISREG(st.st_mode)) {
		remove_special(w, d->fd, name);
	} else if (d->is_closed) {
		replace_file(w, d->fd, name, st.st_size);
	}
}

static void visit_all(struct walk *w, const struct directory *d,
		      const char *name)
{
	int fd = openat(d->fd, ".", OPEN_FLAGS);
	DIR *listing = fd >= 0 ? fdopendir(fd) : nullptr;
	const struct dirent *entry;

	if (listing == nullptr) {
		fail(w, "list", name);
		descriptors_close_one(&fd);
		return;
	}
	for (errno = 0; (entry = readdir(listing)) != nullptr; errno = 0) {
		if (strcmp(entry->d_name, ".") != 0 &&
		    strcmp(entry->d_name, "..") != 0) {
			visit(w, d, entry->d_name);
		}
	}
	if (errno != 0) {
		fail(w, "list", name);
	}
	closedir(listing);
}

/* The owner changes first, because the old one could change the mode back. */
static bool close_directory(struct walk *w, int fd, const char *name)
{
	if (fchown(fd, 0, getegid()) != 0 || fchmod(fd, S_IRWXU) != 0) {
		fail(w, "change the owner and mode of", name);
		(void)fchmod(fd,
			     S_IRWXU); /* that still keeps third users out */
		return false;
	}
	/* The modes of a node's files mask whatever remains. */
	(void)fremovexattr(fd, "system.posix_acl_access");
	(void)fremovexattr(fd, "system.posix_acl_default");
	return true;
}

static void walk_directory(struct walk *w, const struct directory *parent,
			   int fd, const char *name)
{
	struct directory d = {.fd = fd, .depth = parent->depth + 1};
	struct stat st;

	if (fstat(fd, &st) != 0) {
		fail(w, "examine", name);
		return;
	}
	d.was_open = is_exposed(parent, &st);
	w->is_needed = w->is_needed || d.was_open;
	d.is_closed = w->failure != nullptr && parent->is_closed &&
		      (!d.was_open || close_directory(w, fd, name));
	if (d.is_closed) {
		(void)unlinkat(fd, RECLAIM_COPY_NAME, 0);
	}
	visit_all(w, &d, name);
	if (d.is_closed && fsync(fd) != 0) {
		fail(w, "sync", name);
	}
}

bool reclaim_is_needed(int fd)
{
	struct walk w = {};

	walk_directory(&w, &(struct directory){}, fd, ".");
	return w.is_needed;
}

void reclaim(int fd, bool (*is_vital)(const char *name), struct buffer *failure)
{
	struct walk w = {.failure = failure, .is_vital = is_vital};

	walk_directory(&w, &(struct directory){.is_closed = true}, fd, ".");
}
