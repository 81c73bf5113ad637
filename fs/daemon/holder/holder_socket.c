/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/holder/holder_socket.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/status.h"

#define UNKEPT_PREFIX "/unkept-mount-"

enum { BACKLOG = 16, DIRECTORY_BYTES_MAX = 64 };

/* --- The default path ----------------------------------------------------- */

/* FNV-1a. Holders of earlier releases must be found, so this cannot change. */
static uint64_t hash_of(const char *text)
{
	uint64_t hash = 0xcbf29ce484222325;

	for (; *text != '\0'; text++) {
		hash = (hash ^ (uint8_t)*text) * 0x100000001b3;
	}
	return hash;
}

/* su(1) keeps the variable of the previous user. */
static bool is_runtime_directory(const char *path)
{
	struct stat st;

	return path != nullptr && path[0] == '/' &&
	       strlen(path) <= DIRECTORY_BYTES_MAX && stat(path, &st) == 0 &&
	       st.st_uid == geteuid();
}

char *holder_socket_default(const char *mountpoint)
{
	const char *runtime =
		geteuid() == 0 ? "/run" : getenv("XDG_RUNTIME_DIR");

	if (geteuid() == 0 || is_runtime_directory(runtime)) {
		return mem_printf("%s/raftfs/holder-%016" PRIx64, runtime,
				  hash_of(mountpoint));
	}
	return mem_printf("/tmp/raftfs-%u/holder-%016" PRIx64, geteuid(),
			  hash_of(mountpoint));
}

/* A container may have a read-only /run, and XDG_RUNTIME_DIR ends with the last login. */
char *holder_socket_unkept(const struct mount_table_mount *mount)
{
	return access("/run", W_OK) == 0
		       ? mem_printf("/run/raftfs" UNKEPT_PREFIX "%s",
				    mount->device)
		       : mem_printf("/dev/shm/raftfs-%u" UNKEPT_PREFIX "%s",
				    geteuid(), mount->device);
}

bool holder_socket_is_unkept(const char *path)
{
	return strstr(path, UNKEPT_PREFIX) != nullptr;
}

/* --- Both sides ----------------------------------------------------------- */

static int socket_new(const char *path, struct sockaddr_un *address)
{
	*address = (struct sockaddr_un){.sun_family = AF_UNIX};
	snprintf(address->sun_path, sizeof address->sun_path, "%s", path);
	return socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK,
		      0);
}

static bool is_same_user(int fd)
{
	struct ucred who;
	socklen_t size = sizeof who;

	return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &who, &size) == 0 &&
	       who.uid == geteuid();
}

/* --- The holder ----------------------------------------------------------- */

static bool leads_to(const char *path, const struct stat *file)
{
	struct stat st;

	return lstat(path, &st) == 0 && st.st_dev == file->st_dev &&
	       st.st_ino == file->st_ino;
}

/* In /tmp, another user may have made the directory first. */
static int make_directory(const char *path, struct buffer *problem)
{
	CLEANUP(mem_release) char *directory =
		mem_printf("%.*s", (int)(strrchr(path, '/') - path), path);
	struct stat st = {};
	int rc = 0;

	if (directory[0] != '\0' && lstat(directory, &st) != 0 &&
	    ((mkdir(directory, 0700) != 0 && errno != EEXIST) ||
	     lstat(directory, &st) != 0)) {
		rc = status_failed(problem, "make the directory", directory);
	} else if (st.st_uid != 0 && st.st_uid != geteuid()) {
		buffer_printf(problem,
			      "%s belongs to another user; give --holder a "
			      "socket in another directory",
			      directory);
		rc = STATUS_DENIED;
	}
	return rc;
}

/* A holder that exits removes the file before it unlocks it. */
static int lock(struct holder_socket *s, const char *name,
		struct buffer *problem)
{
	struct stat st;

	s->lock = open(name, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (s->lock < 0 || fstat(s->lock, &st) != 0) {
		return status_failed(problem, "open", name);
	}
	if (!S_ISREG(st.st_mode) || st.st_uid != geteuid() || st.st_nlink > 1) {
		buffer_printf(problem, "%s is not a file of this user's holder",
			      name);
		return STATUS_DENIED;
	}
	if (flock(s->lock, LOCK_EX | LOCK_NB) != 0 || !leads_to(name, &st)) {
		buffer_printf(problem, "a holder already runs at %s", s->path);
		return STATUS_BUSY;
	}
	if (ftruncate(s->lock, 0) != 0 ||
	    dprintf(s->lock, "%d\n", (int)getpid()) < 0) {
		log_warn("cannot write %s: %s", name, strerror(errno));
	}
	return 0;
}

/* Only a socket that nobody listens at is removed. The path may be a mistake,
 * and belong to another program. */
static void remove_stale(const char *path)
{
	struct sockaddr_un address;
	int fd = socket_new(path, &address);
	struct stat st;

	if (fd < 0) {
		return;
	}
	if (lstat(path, &st) == 0 && S_ISSOCK(st.st_mode) &&
	    connect(fd, (struct sockaddr *)&address, sizeof address) != 0 &&
	    errno == ECONNREFUSED) {
		(void)unlink(path);
	}
	close(fd);
}

/* The mode is set before anyone can connect. */
static int listen_at(struct holder_socket *s, struct buffer *problem)
{
	struct sockaddr_un address;
	int fd = socket_new(s->path, &address);
	int rc = 0;

	remove_stale(s->path);
	if (fd < 0 ||
	    bind(fd, (struct sockaddr *)&address, sizeof address) != 0 ||
	    chmod(s->path, 0600) != 0 || lstat(s->path, &s->file) != 0 ||
	    listen(fd, BACKLOG) != 0) {
		(void)status_failed(problem, "listen at", s->path);
		rc = errno == EACCES ? STATUS_DENIED : STATUS_IO;
	}
	if (rc == 0) {
		s->listener = fd;
	} else if (fd >= 0) {
		close(fd);
	}
	return rc;
}

static void unlock(struct holder_socket *s, bool removes)
{
	CLEANUP(mem_release) char *name = mem_printf("%s.pid", s->path);
	struct stat st;

	if (removes && fstat(s->lock, &st) == 0 && leads_to(name, &st)) {
		(void)unlink(name);
	}
	if (s->lock >= 0) {
		close(s->lock);
	}
	s->lock = -1;
}

int holder_socket_open(struct holder_socket *s, const char *path,
		       struct buffer *problem)
{
	CLEANUP(mem_release) char *name = mem_printf("%s.pid", path);
	int rc = make_directory(path, problem);
	bool is_locked;

	*s = (struct holder_socket){.path = path, .listener = -1, .lock = -1};
	if (rc == 0 && lstat(path, &s->file) == 0 &&
	    !S_ISSOCK(s->file.st_mode)) {
		rc = status_invalid(problem, "%s is not a socket", path);
	}
	if (rc == 0) {
		rc = lock(s, name, problem);
	}
	is_locked = rc == 0;
	if (rc == 0) {
		rc = listen_at(s, problem);
	}
	if (rc != 0) {
		unlock(s, is_locked);
	}
	return rc;
}

bool holder_socket_is_reachable(const struct holder_socket *s)
{
	return s->listener >= 0 && leads_to(s->path, &s->file);
}

int holder_socket_accept(const struct holder_socket *s)
{
	int fd = accept4(s->listener, nullptr, nullptr,
			 SOCK_CLOEXEC | SOCK_NONBLOCK);

	if (fd >= 0 && !is_same_user(fd)) {
		close(fd);
		return -1;
	}
	return fd;
}

void holder_socket_close(struct holder_socket *s)
{
	if (holder_socket_is_reachable(s)) {
		(void)unlink(s->path);
	}
	if (s->listener >= 0) {
		close(s->listener);
		unlock(s, true);
	}
	s->listener = -1;
}

/* --- Its clients ---------------------------------------------------------- */

int holder_socket_connect(const char *path, int *fd, struct buffer *problem)
{
	struct sockaddr_un address;
	int rc = 0;

	*fd = socket_new(path, &address);
	if (*fd < 0 ||
	    connect(*fd, (struct sockaddr *)&address, sizeof address) != 0) {
		rc = errno == ENOENT || errno == ECONNREFUSED || errno == EAGAIN
			     ? STATUS_NOT_FOUND
			     : status_failed(problem, "reach the holder at",
					     path);
	} else if (!is_same_user(*fd)) {
		buffer_printf(problem, "the holder at %s runs as another user",
			      path);
		rc = STATUS_DENIED;
	}
	if (rc != 0 && *fd >= 0) {
		close(*fd);
		*fd = -1;
	}
	return rc;
}
