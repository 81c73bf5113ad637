/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the mount point before the mount, and removes a dead mount of an
 * earlier run.
 *
 * A daemon that was killed leaves its mount behind. Every request to it then
 * fails with ENOTCONN. Only such a mount is removed, and only if
 * its type is fuse.raftfs. */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/os/mount_table.h"
#include "base/os/subprocess.h"
#include "base/status.h"
#include "base/text/shell_quote.h"
#include "fs/mount/mountpoint/fuse_connection.h"
#include "fs/mount/mountpoint/mount_point.h"

enum { POLL_MS = 200, GRACE_MS = 3000 };
enum verdict { NOT_DEAD, DEAD, SILENT };

static bool is_own_mount(const char *mountpoint)
{
	struct mount_table_mount mount;

	return mount_table_at(mountpoint, &mount) && mount.is_own;
}

/* stat(2) would not do, because the kernel may answer it from its cache. */
static bool is_disconnected(const char *mountpoint)
{
	struct statvfs unused;

	return statvfs(mountpoint, &unused) != 0 &&
	       (errno == ENOTCONN || errno == ECONNABORTED);
}

static void probe(int socket, const void *mountpoint)
{
	bool is_dead;

	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	is_dead = is_disconnected(mountpoint);
	(void)send(socket, &is_dead, sizeof is_dead, MSG_NOSIGNAL);
}

/* A child makes the request, because only SIGKILL ends the wait for it. The
 * connection may become abandoned meanwhile, while killed processes exit. */
static enum verdict examine(const char *mountpoint, uint64_t until_ms)
{
	struct pollfd answer = {.events = POLLIN};
	struct subprocess child;
	bool is_dead;

	if (!is_own_mount(mountpoint)) {
		return NOT_DEAD;
	}
	child = subprocess_start(
		&(struct subprocess_task){"raftfs-probe", probe, mountpoint});
	answer.fd = child.socket;
	while (child.pid > 0 && poll(&answer, 1, POLL_MS) <= 0) {
		if (clock_ms() >= until_ms) {
			(void)kill(child.pid,
				   SIGKILL); /* it may exit much later */
			close(child.socket);
			return SILENT;
		}
		(void)fuse_connection_abort_abandoned(mountpoint);
	}
	if (recv(child.socket, &is_dead, sizeof is_dead, 0) <= 0) {
		is_dead = is_disconnected(mountpoint);
	}
	subprocess_stop(&child);
	return is_dead ? DEAD : NOT_DEAD;
}

bool mount_point_is_dead(const char *mountpoint)
{
	return examine(mountpoint, UINT64_MAX) == DEAD;
}

int mount_point_detach(const char *mountpoint)
{
	char *argv[] = {(char[]){"fusermount3"}, (char[]){"-u"}, (char[]){"-z"},
			mem_strdup(mountpoint), nullptr};
	extern char **environ;
	pid_t pid;
	int rc;
	int wstatus = 0;

	rc = umount2(mountpoint, MNT_DETACH | UMOUNT_NOFOLLOW);
	if (rc != 0) { /* not root */
		rc = posix_spawnp(&pid, argv[0], nullptr, nullptr, argv,
				  environ);
		while (rc == 0 && waitpid(pid, &wstatus, 0) < 0) {
			rc = errno == EINTR ? 0 : -1;
		}
		rc = rc == 0 && wstatus == 0 ? 0 : -1;
	}
	mem_free(argv[3]);
	return rc;
}

static int refuse_stat(const char *mountpoint, int error,
		       struct buffer *problem)
{
	switch (error) {
	case ENOENT:
		buffer_printf(problem, "mount point %s does not exist; ",
			      mountpoint);
		shell_quote_into(problem, "make it: mkdir -p {}", mountpoint);
		return STATUS_NOT_FOUND;
	case ENOTDIR:
		buffer_printf(problem, "mount point %s is not a directory",
			      mountpoint);
		return STATUS_INVALID;
	case EACCES:
		buffer_printf(problem, "no rights to reach the mount point %s",
			      mountpoint);
		return STATUS_DENIED;
	default:
		buffer_printf(problem, "mount point %s: %s", mountpoint,
			      strerror(error));
		return STATUS_IO;
	}
}

/* The container or the kernel may lack /dev/fuse, or the user may not be
 * allowed to use it. */
static int refuse_device(struct buffer *problem)
{
	if (access("/dev/fuse", R_OK | W_OK) == 0) {
		return 0;
	}
	if (errno == EACCES) {
		buffer_printf(problem,
			      "no right to open /dev/fuse: this user must be "
			      "able to read and write it (usually its mode is "
			      "0666)");
		return STATUS_DENIED;
	}
	buffer_printf(problem,
		      "/dev/fuse is missing: load the fuse module (modprobe "
		      "fuse), or give the container --device /dev/fuse");
	return STATUS_NOT_FOUND;
}

/* fusermount3 mounts for a user only where that user can write. */
static int refuse_user(const char *mountpoint, struct buffer *problem)
{
	if (geteuid() == 0 || access(mountpoint, W_OK) == 0) {
		return 0;
	}
	buffer_printf(
		problem,
		"no right to mount at %s: a user must be able to write "
		"there; run this with sudo, or give a directory of your own",
		mountpoint);
	return STATUS_DENIED;
}

int mount_point_prepare(const char *mountpoint, uint32_t timeout_ms,
			struct buffer *problem)
{
	enum verdict verdict;
	struct stat st;
	int rc = refuse_device(problem);

	if (rc != 0) {
		return rc;
	}
	/* It may have been unmounted lazily. */
	(void)fuse_connection_abort_abandoned(mountpoint);
	verdict = examine(mountpoint, clock_ms() + timeout_ms + GRACE_MS);
	if (verdict == SILENT) {
		buffer_printf(
			problem,
			"the mount at %s does not answer; if no daemon is "
			"left for it, run as root: ",
			mountpoint);
		shell_quote_into(problem, "umount -f -c {}", mountpoint);
		return STATUS_TIMED_OUT;
	}
	if (verdict == DEAD) {
		/* With auto_unmount, another process may be faster. */
		if (mount_point_detach(mountpoint) != 0 &&
		    is_own_mount(mountpoint)) {
			buffer_printf(problem,
				      "a dead mount is at %s and cannot be "
				      "cleared: ",
				      mountpoint);
			shell_quote_into(problem, "umount -l {}", mountpoint);
			return STATUS_DENIED;
		}
		log_info("cleared the dead mount of an earlier run at %s",
			 mountpoint);
	}
	/* This comes first, because stat(2) fails if that daemon exits meanwhile. */
	if (is_own_mount(mountpoint)) {
		buffer_printf(problem, "raftfs is already mounted at %s",
			      mountpoint);
		return STATUS_BUSY;
	}
	if (stat(mountpoint, &st) != 0) {
		return refuse_stat(mountpoint, errno, problem);
	}
	if (!S_ISDIR(st.st_mode)) {
		return refuse_stat(mountpoint, ENOTDIR, problem);
	}
	return refuse_user(mountpoint, problem);
}
