/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/data_owner.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/os/proc.h"
#include "base/os/reclaim.h"
#include "base/os/trusted_links.h"
#include "fs/status/health/health_check.h"
#include "fs/tree/tree.h"
#include "raft/node/datadir/data_directory.h"

/* --- Taking the directory ------------------------------------------------- */

/* A mistyped --data must not cost a user a directory. */
static bool will_be_used(int fd, const struct options *o)
{
	struct proc_path path = proc_fd_path(PROC_SELF, fd);
	char *name = options_owner_of(path.text);
	bool will = name != nullptr
			    ? o->restore == nullptr && strcmp(name, o->id) == 0
			    : data_directory_is_unused(path.text);

	mem_free(name);
	return will;
}

/* Without its log or its database, a node would not start, or be repaired. */
static bool is_vital(const char *name)
{
	return strcmp(name, "log") == 0 || strncmp(name, "state-", 6) == 0;
}

/* If the file `lock` is replaced, the old one stays locked until this process exits.
 * Another daemon may have opened it already, and must not get it. */
static void take_locked(struct data_owner *d, int fd, const char *path)
{
	int lock = openat(fd, "lock",
			  O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	bool is_used = faccessat(fd, "identity", F_OK, 0) == 0;
	struct stat old, now;

	if (lock >= 0 && flock(lock, LOCK_EX | LOCK_NB) != 0) {
		buffer_printf(&d->danger, "it was in use");
		close(lock);
		return;
	}
	data_directory_before_reclaim(fd);
	reclaim(fd, is_used ? is_vital : nullptr, &d->danger);
	if (d->danger.size == 0) {
		log_info("took ownership of the data directory %s", path);
	}
	if (lock >= 0 && fstat(lock, &old) == 0 &&
	    fstatat(fd, "lock", &now, AT_SYMLINK_NOFOLLOW) == 0 &&
	    old.st_ino == now.st_ino) {
		close(lock);
	}
}

static bool has_shared_parent(const char *data)
{
	CLEANUP(mem_release) char *parent =
		mem_printf("%.*s", (int)(basename(data) - data), data);
	struct stat st;

	return stat(parent, &st) == 0 &&
	       (st.st_uid != 0 || (st.st_mode & (S_IWGRP | S_IWOTH)) != 0);
}

void data_owner_take(struct data_owner *d, const struct options *o)
{
	int fd;

	if (geteuid() != 0) {
		return;
	}
	d->has_made =
		has_shared_parent(o->data) && mkdir(o->data, S_IRWXU) == 0;
	fd = trusted_links_open(o->data_as_given, &d->danger);
	if (fd < 0) {
		return; /* the start fails, or data_owner_report() sees the owner */
	}
	if (reclaim_is_needed(fd)) {
		if (will_be_used(fd, o)) {
			take_locked(d, fd, o->data);
		} else {
			buffer_printf(&d->danger, "it was not this node's");
		}
	}
	close(fd);
}

/* --- Reporting ------------------------------------------------------------ */

/* May a user other than root rename a directory of root in this one? */
static bool is_writable(const char *path)
{
	struct stat st;

	if (stat(path, &st) != 0) {
		return false;
	}
	if (st.st_uid != 0 || (st.st_mode & S_ISVTX) != 0) {
		return st.st_uid != 0;
	}
	return (st.st_mode & S_IWOTH) != 0 ||
	       ((st.st_mode & S_IWGRP) != 0 &&
		(st.st_gid != 0 ||
		 getxattr(path, FS_ACL_ACCESS, nullptr, 0) > 0));
}

/* The node opens its files by their paths, so it would write into a directory that
 * a user has put in the place of its own. That user is often trusted, as is the
 * group of /var/local or whoever runs sudo, so this is no problem of `health`. */
static void check_above(const char *data)
{
	CLEANUP(mem_release) char *path = mem_strdup(data);
	char *slash;

	while ((slash = strrchr(path, '/')) != nullptr && slash != path) {
		*slash = '\0';
		if (is_writable(path)) {
			log_warn("another user can write to %s, and so replace "
				 "the data directory",
				 path);
			break;
		}
	}
}

void data_owner_report(struct data_owner *d, const struct options *o)
{
	struct stat st;
	char *what;

	if (geteuid() != 0) {
		return;
	}
	if (d->danger.size == 0 && stat(o->data, &st) == 0 && st.st_uid != 0) {
		buffer_printf(&d->danger, "it belongs to uid %u", st.st_uid);
	}
	if (d->danger.size == 0) {
		check_above(o->data);
		return;
	}
	what = mem_printf(
		"the data directory %s is not closed to other users (%s)",
		o->data, buffer_text(&d->danger));
	log_warn("%s", what);
	buffer_reset(&d->danger);
	buffer_printf(&d->danger, "%s", what);
	health_set_data_danger(buffer_text(&d->danger));
	mem_free(what);
}

void data_owner_end(struct data_owner *d, const struct options *o)
{
	if (d->has_made) {
		(void)rmdir(o->data);
	}
	health_set_data_danger(nullptr);
	buffer_deinit(&d->danger);
}
