/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/mimic_process.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/companion.h"

static const char *top;
static struct companion process = {.socket = -1};

/* --- In the process: each function returns -1 and sets errno -------------- */

static int close_after(int fd, int result)
{
	int error = errno;

	close(fd);
	errno = error;
	return result;
}

static int open_proven(int at, const char *path, uint64_t token, uint64_t ino)
{
	int fd = openat(at, path, O_PATH | O_NOFOLLOW);
	struct statfs proof;

	if (fd < 0 || (fstatfs(fd, &proof) == 0 && proof.f_files == token &&
		       proof.f_ffree == ino)) {
		return fd;
	}
	errno = EXDEV;
	return close_after(fd, -1);
}

static int open_folder(const struct mimic_order *o, const struct mimic_place *p)
{
	const char *path = p->folder + strspn(p->folder, "/");
	int root = open(top, O_PATH);

	return root < 0 ? -1
			: close_after(root,
				      open_proven(root,
						  path[0] != '\0' ? path : ".",
						  o->token, p->dir));
}

static void look_up(int dir, const char *name)
{
	int fd = openat(dir, name, O_PATH | O_NOFOLLOW);

	if (fd >= 0) {
		close(fd);
	}
}

/* A change of both times raises IN_ATTRIB, and one of the second IN_MODIFY. A
 * program is not opened for writing, because it could not be run meanwhile. */
static int touch(const struct mimic_order *o, int dir)
{
	bool writes = o->call == MIMIC_WRITE;
	const struct timespec times[] = {{0, writes ? UTIME_OMIT : UTIME_NOW},
					 {0, UTIME_NOW}};
	int file = open_proven(dir, o->place.name, o->token, o->ino);
	char link[32];
	int rc;

	if (file < 0) {
		return -1;
	}
	snprintf(link, sizeof link, "/proc/self/fd/%d", file);
	rc = utimensat(AT_FDCWD, link, times, 0);
	if (rc == 0 && writes) {
		struct stat st;
		bool is_program =
			fstat(file, &st) != 0 || (st.st_mode & 0111) != 0;
		int fd = is_program ? -1 : open(link, O_WRONLY | O_NONBLOCK);

		if (fd >= 0) {
			close(fd);
		}
	}
	return close_after(file, rc);
}

/* The kernel may know a folder by its new name already. It can move that entry
 * back only outside rename(2), so both names are looked up first. */
static int move(const struct mimic_order *o, int dir)
{
	int from = open_folder(o, &o->from);

	if (from < 0) {
		return -1;
	}
	look_up(from, o->from.name);
	look_up(dir, o->place.name);
	if (renameat2(from, o->from.name, dir, o->place.name,
		      o->call == MIMIC_EXCHANGE ? RENAME_EXCHANGE : 0) != 0) {
		return close_after(from, -1);
	}
	look_up(from, o->from.name);
	return close_after(from, 0);
}

static int call(const struct mimic_order *o, int dir)
{
	switch (o->call) {
	case MIMIC_MKNOD:
		return mknodat(dir, o->place.name, S_IFREG, 0);
	case MIMIC_MKDIR:
		return mkdirat(dir, o->place.name, 0);
	case MIMIC_UNLINK:
		return unlinkat(dir, o->place.name, 0);
	case MIMIC_RMDIR:
		return unlinkat(dir, o->place.name, AT_REMOVEDIR);
	case MIMIC_RENAME:
	case MIMIC_EXCHANGE:
		return move(o, dir);
	default:
		return touch(o, dir);
	}
}

/* The last look-up is answered truthfully, and so restores the kernel's entry. */
static int carry_out(const struct mimic_order *o)
{
	int dir = open_folder(o, &o->place);

	if (dir < 0) {
		return -1;
	}
	if (call(o, dir) != 0) {
		return close_after(dir, -1);
	}
	look_up(dir, o->place.name);
	return close_after(dir, 0);
}

static void serve(int socket, const void *mountpoint)
{
	struct mimic_order order;

	top = mountpoint;
	while (recv(socket, &order, sizeof order, 0) > 0) {
		int error = carry_out(&order) == 0 ? 0 : errno;

		(void)send(socket, &error, sizeof error, MSG_NOSIGNAL);
	}
}

/* --- In the daemon -------------------------------------------------------- */

void mimic_process_start(const char *mountpoint)
{
	process = companion_start(
		&(struct companion_job){MIMIC_PROCESS_NAME, serve, mountpoint});
}

pid_t mimic_process_id(void)
{
	return process.pid;
}

int mimic_process_run(const struct mimic_order *order)
{
	int error;

	return send(process.socket, order, sizeof *order, MSG_NOSIGNAL) > 0 &&
			       recv(process.socket, &error, sizeof error, 0) > 0
		       ? error
		       : EPIPE;
}

void mimic_process_dismiss(void)
{
	(void)shutdown(process.socket, SHUT_RDWR);
}

void mimic_process_stop(void)
{
	companion_stop(&process);
}
