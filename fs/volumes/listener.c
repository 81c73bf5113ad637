/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/volumes/listener.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

static int new_socket(void)
{
	return socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
}

/* A failure shows when the socket is bound. */
static void make_parents(char *path)
{
	for (char *slash = strchr(path, '/'); slash != nullptr;
	     slash = strchr(slash + 1, '/')) {
		*slash = '\0';
		(void)mkdir(path, 0700);
		*slash = '/';
	}
}

static void remove_if_stale(const struct sockaddr_un *address)
{
	int fd = new_socket();
	struct stat st;

	if (fd < 0) {
		return;
	}
	if (lstat(address->sun_path, &st) == 0 && S_ISSOCK(st.st_mode) &&
	    connect(fd, (const struct sockaddr *)address, sizeof *address) !=
		    0 &&
	    errno == ECONNREFUSED) {
		(void)unlink(address->sun_path);
	}
	close(fd);
}

int listener_open(const char *path)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	mode_t old_umask;
	int fd;
	int rc = 0;

	if (path[0] == '\0') { /* that would be an abstract socket */
		return -ENOENT;
	}
	if (strlen(path) >= sizeof address.sun_path) {
		return -ENAMETOOLONG;
	}
	memcpy(address.sun_path, path, strlen(path));
	make_parents(address.sun_path);
	remove_if_stale(&address);
	fd = new_socket();
	if (fd < 0) {
		return -errno;
	}
	old_umask = umask(0177);
	if (bind(fd, (struct sockaddr *)&address, sizeof address) != 0 ||
	    listen(fd, SOMAXCONN) != 0) {
		rc = -errno;
		close(fd);
	}
	umask(old_umask);
	return rc != 0 ? rc : fd;
}
