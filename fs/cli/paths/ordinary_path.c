/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/paths/ordinary_path.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/os/descriptors.h"
#include "base/os/mount_table.h"
#include "base/text/path_text.h"
#include "fs/cli/paths/link_walk.h"
#include "fs/control/tunnel.h"

/* An inode that is opened with O_PATH. */
struct inode_at {
	int fd; /* -1: none */
	struct statx st;
};

/* Where a path leads. */
struct site {
	struct link_walk walk;
	struct inode_at last;  /* the deepest inode of the path that exists */
	struct inode_at above; /* its directory, if the same mount has that */
	const char *name;    /* in walk.done: that of `last`, with its slash */
	const char *missing; /* what follows that */
	struct tunnel_token token;
};

#define SITE_INIT {.last.fd = -1, .above.fd = -1}

static void inode_close(struct inode_at *i)
{
	descriptors_close_one(&i->fd);
}

static void site_deinit(struct site *s)
{
	inode_close(&s->last);
	inode_close(&s->above);
}

/* --- Finding the inodes --------------------------------------------------- */

static int inode_open(struct inode_at *i, int dir, const char *path)
{
	i->fd = openat(dir, path, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	return i->fd >= 0 && statx(i->fd, "",
				   AT_EMPTY_PATH | AT_STATX_DONT_SYNC,
				   STATX_TYPE | STATX_INO | STATX_MNT_ID,
				   &i->st) == 0
		       ? 0
		       : -errno;
}

static dev_t device_of(const struct inode_at *i)
{
	return makedev(i->st.stx_dev_major, i->st.stx_dev_minor);
}

/* False: `below` is the highest inode that the user reaches in its mount. */
static bool open_above(struct inode_at *above, const struct inode_at *below,
		       int dir, const char *path)
{
	if (inode_open(above, dir, path) != 0 ||
	    above->st.stx_mnt_id != below->st.stx_mnt_id ||
	    above->st.stx_ino == below->st.stx_ino) {
		inode_close(above);
	}
	return above->fd >= 0;
}

static int open_last(struct site *s)
{
	char path[PATH_MAX];
	const char *slash;
	int rc;

	memcpy(path, s->walk.done, sizeof path);
	while ((rc = inode_open(&s->last, AT_FDCWD, path)) == -ENOENT &&
	       link_walk_cut_name(path)) {
		inode_close(&s->last);
	}
	if (rc != 0) {
		return rc;
	}
	if (!mount_table_has(device_of(&s->last), MOUNT_TABLE_OWN_TYPE)) {
		return ORDINARY_PATH_FOREIGN;
	}
	s->missing =
		s->walk.done + (strcmp(path, "/") == 0 ? s->walk.done[1] == '\0'
						       : strlen(path));
	if (S_ISDIR(s->last.st.stx_mode) &&
	    open_above(&s->above, &s->last, s->last.fd, "..")) {
		return 0;
	}
	/* A directory that the user may not search has no "..", so it is treated like a file. */
	slash = strrchr(path, '/');
	if (slash != nullptr && strcmp(slash, "/..") != 0) {
		s->name = s->walk.done + (slash - path);
		(void)link_walk_cut_name(path);
		(void)open_above(&s->above, &s->last, AT_FDCWD, path);
	}
	return 0;
}

size_t ordinary_path_size(const struct ordinary_path *p)
{
	return (size_t)(strrchr(p->typed,
				(p->use & PATH_VERSIONED) != 0 ? '@' : '\0') -
			p->typed);
}

static int walk_to(const struct ordinary_path *p, const char *path,
		   bool follows_last, struct site *s)
{
	int error;

	site_deinit(s);
	if (p->links != nullptr) {
		buffer_reset(p->links);
	}
	s->walk = (struct link_walk){.follows_last = follows_last,
				     .links = p->links};
	error = link_walk(&s->walk, path);
	return error != 0	       ? -error
	       : s->walk.skips_missing ? -ENOENT
				       : open_last(s);
}

/* As with rmdir(2), neither a slash nor a dot at the end makes a link stand for its target. */
static int find_removed(const struct ordinary_path *p, char *path,
			struct site *s)
{
	size_t size = strlen(path), typed_size = size;
	int rc;

	while (size > 1 && path[size - 1] == '/') {
		path[--size] = '\0';
	}
	rc = walk_to(p, path, false, s);
	if (rc == 0 && s->walk.needs_directory) {
		return -EINVAL;
	}
	s->walk.needs_directory = size < typed_size;
	return rc;
}

static int find(const struct ordinary_path *p, struct site *s)
{
	size_t size = ordinary_path_size(p);
	char path[PATH_MAX] = "";
	int rc;

	if (size >= sizeof path) {
		return -ENAMETOOLONG;
	}
	memcpy(path, p->typed, size);
	if ((p->use & PATH_REMOVES) != 0) {
		return find_removed(p, path, s);
	}
	rc = walk_to(p, path, (p->use & PATH_FOLLOWS) != 0, s);
	return rc == ORDINARY_PATH_FOREIGN && S_ISLNK(s->last.st.stx_mode)
		       ? walk_to(p, path, true, s)
		       : rc;
}

int ordinary_path_identify(const struct ordinary_path *p, dev_t *device,
			   ino_t *ino)
{
	CLEANUP(site_deinit) struct site s = SITE_INIT;
	int rc = find(p, &s);

	*device = device_of(&s.last);
	*ino = rc == 0 && s.missing[0] == '\0' ? s.last.st.stx_ino : 0;
	return rc;
}

/* The kernel's own path of an open file, which is "" for the root. */
static int append_path(int fd, struct buffer *out)
{
	char name[sizeof "fd/-2147483648"], path[PATH_MAX];

	(void)snprintf(name, sizeof name, "fd/%d", fd);
	if (!proc_read_link(PROC_SELF, name, path, sizeof path)) {
		return -errno;
	}
	buffer_printf(out, "%s", strcmp(path, "/") != 0 ? path : "");
	return 0;
}

int ordinary_path_absolute(const struct ordinary_path *p, struct buffer *out)
{
	CLEANUP(site_deinit) struct site s = SITE_INIT;
	int rc = find(p, &s);

	if (rc == 0) {
		rc = append_path(s.last.fd, out);
		path_text_append(s.missing, out);
	}
	return rc;
}

/* --- The top -------------------------------------------------------------- */

/* The kernel checks the rights as for a path. */
static int reopen(const struct inode_at *i, int flags)
{
	int fd = proc_reopen(i->fd, flags | O_NONBLOCK);

	return fd >= 0 ? fd : -errno;
}

/* Return the highest directory from `start` on that opens, or a negative errno. */
static int open_highest(const struct inode_at *start)
{
	CLEANUP(inode_close) struct inode_at best = {.fd = -1};
	CLEANUP(inode_close) struct inode_at at = {
		.fd = fcntl(start->fd, F_DUPFD_CLOEXEC, 0), .st = start->st};
	bool goes_on = true;

	while (goes_on) {
		struct inode_at above = {};

		goes_on = open_above(&above, &at, at.fd, "..");
		if (eaccess(proc_fd_path(PROC_SELF, at.fd).text, R_OK) == 0) {
			inode_close(&best);
			best = at;
		} else {
			inode_close(&at);
		}
		at = above;
	}
	return best.fd >= 0 ? reopen(&best, O_RDONLY) : -EACCES;
}

/* A file is the top itself if it is a mount of its own, or if no directory can be read. */
static int open_top(struct site *s)
{
	mode_t mode = s->last.st.stx_mode;
	int fd = s->above.fd >= 0 ? open_highest(&s->above) : -EACCES;

	if (fd == -EACCES && S_ISREG(mode)) {
		inode_close(&s->above);
	}
	return fd == -EACCES && (S_ISREG(mode) || S_ISDIR(mode))
		       ? reopen(&s->last, O_RDONLY)
		       : fd;
}

/* --- Proofs --------------------------------------------------------------- */

/* A call that succeeds has met a daemon that knows no tunnels. */
static int outcome(long result)
{
	return result >= 0	      ? ORDINARY_PATH_OLD_DAEMON
	       : errno == EINPROGRESS ? 0
				      : -errno;
}

static int prove_reach(const struct site *s, const struct inode_at *i,
		       bool needs_writable_mount)
{
	struct proc_path path = proc_fd_path(PROC_SELF, i->fd);
	char name[sizeof TUNNEL_XATTR + sizeof s->token.text];

	(void)snprintf(name, sizeof name, TUNNEL_XATTR "%s", s->token.text);
	return outcome(needs_writable_mount
			       ? setxattr(path.text, name, "", 0, XATTR_REPLACE)
			       : getxattr(path.text, name, nullptr, 0));
}

static int prove_search(const struct site *s, const struct inode_at *dir)
{
	int rc = outcome(fstatat(dir->fd, s->token.text, &(struct stat){},
				 AT_SYMLINK_NOFOLLOW));

	return rc == -ENOENT ? 0 : rc;
}

/* A mount point has no name that could be changed. */
static int prove_names(const struct site *s, const struct inode_at *dir)
{
	int rc = dir->fd >= 0
			 ? outcome(mknodat(dir->fd, s->token.text, S_IFREG, 0))
			 : -EBUSY;

	if (rc == ORDINARY_PATH_OLD_DAEMON) {
		(void)unlinkat(dir->fd, s->token.text, 0);
	}
	return rc;
}

static int prove_open(const struct site *s, int flags)
{
	int fd = reopen(&s->last, flags);
	int rc = fd >= 0 ? outcome(ioctl(fd, TUNNEL_PROVE, &s->token)) : fd;

	descriptors_close_one(&fd);
	return rc;
}

/* Devices and FIFOs are never opened. A directory that is edited is replaced only rarely, so the
 * daemon decides whether that needs the proof for its parent. */
static int prove_use(const struct site *s, enum path_use use)
{
	mode_t mode = s->last.st.stx_mode;

	if (s->missing[0] != '\0') {
		return (use & (PATH_CREATES | PATH_EDITS)) != 0
			       ? prove_names(s, &s->last)
			       : 0;
	}
	if ((use & PATH_EDITS) != 0 && S_ISDIR(mode)) {
		(void)prove_names(s, &s->above);
		return prove_names(s, &s->last);
	}
	if ((use & (PATH_EDITS | PATH_REMOVES)) != 0) {
		return prove_names(s, &s->above);
	}
	if ((use & PATH_READS) != 0 && (S_ISREG(mode) || S_ISDIR(mode))) {
		return prove_open(s, O_RDONLY);
	}
	return (use & PATH_WRITES) != 0 && S_ISREG(mode)
		       ? prove_open(s, O_WRONLY)
		       : 0;
}

/* The first proof is that of the base, and the path of the request begins there. */
static int prove(const struct ordinary_path *p, const struct site *s,
		 struct message_request *request)
{
	bool begins_above = !S_ISDIR(s->last.st.stx_mode) && s->above.fd >= 0;
	const char *rest = begins_above ? s->name : s->missing;
	bool has_slash = rest[0] == '\0' || (s->walk.needs_directory &&
					     (p->use & PATH_VERSIONED) == 0);
	bool changes_mount = (p->use & PATH_CHANGES_MOUNT) != 0;
	int rc = begins_above ? prove_reach(s, &s->above, changes_mount) : 0;

	if ((size_t)snprintf(request->path, sizeof request->path, "%s%s%s",
			     rest, has_slash ? "/" : "",
			     p->typed + ordinary_path_size(p)) >=
	    sizeof request->path) {
		return -ENAMETOOLONG;
	}
	if (rc == 0) {
		rc = prove_reach(s, &s->last, changes_mount);
	}
	if (rc == 0 && rest[0] != '\0') {
		rc = prove_search(s, begins_above ? &s->above : &s->last);
	}
	return rc != 0 ? rc : prove_use(s, p->use);
}

int ordinary_path_connect(const struct ordinary_path *p, unsigned silence_s,
			  struct message_request *request,
			  struct client **client)
{
	CLEANUP(site_deinit) struct site s = SITE_INIT;
	CLEANUP(buffer_deinit) struct buffer place = {};
	int rc = find(p, &s);
	int top;

	if (rc != 0) {
		return rc == -ESTALE ? -ERESTART : rc;
	}
	top = open_top(&s);
	rc = top < 0 ? top : append_path(top, &place);
	if (rc == 0) {
		rc = ioctl(top, TUNNEL_OPEN, &s.token) == 0
			     ? prove(p, &s, request)
			     : -errno;
	}
	if (rc != 0) {
		descriptors_close_one(&top);
		return rc == -ESTALE || rc == -ENOENT || rc == -ECONNRESET
			       ? -ERESTART
			       : rc;
	}
	memcpy(request->place, buffer_text(&place), place.size + 1);
	*client = client_of_tunnel(top, silence_s);
	return 0;
}
