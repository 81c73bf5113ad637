/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/mountpoint/fuse_connection.h"

#include <fcntl.h>
#include <linux/fuse.h>
#include <linux/mount.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <xxhash.h>

#include "base/os/proc.h"

enum { TEXT_BYTES = 512 };

uint32_t fuse_connection_of(const struct mount_table_mount *mount)
{
	return (uint32_t)strtoul(mount->device + strlen("0:"), nullptr, 10);
}

/* Return the directory with the controls of FUSE. A container may have none
 * mounted, so root makes a mount that is attached nowhere. */
static int open_controls(void)
{
	int context = (int)syscall(SYS_fsopen, "fusectl", FSOPEN_CLOEXEC);
	int directory = -1;

	if (context >= 0) {
		(void)syscall(SYS_fsconfig, context, FSCONFIG_CMD_CREATE,
			      nullptr, nullptr, 0);
		directory =
			(int)syscall(SYS_fsmount, context, FSMOUNT_CLOEXEC, 0);
		close(context);
	}
	return directory >= 0
		       ? directory
		       : open("/sys/fs/fuse/connections", O_PATH | O_CLOEXEC);
}

static int open_control(uint32_t connection, const char *file)
{
	int directory = open_controls();
	char name[32];
	int fd = -1;

	if (directory >= 0) {
		snprintf(name, sizeof name, "%u/%s", connection, file);
		fd = openat(directory, name, O_WRONLY | O_CLOEXEC);
		close(directory);
	}
	return fd;
}

int fuse_connection_open_abort(uint32_t connection)
{
	return open_control(connection, "abort");
}

int fuse_connection_open_background(uint32_t connection)
{
	return open_control(connection, "max_background");
}

/* The data of the clone's entry in a waiter's set. That of the original is 0. */
static uint64_t label_of(uint32_t connection, const char *mountpoint)
{
	return XXH3_64bits(mountpoint, strlen(mountpoint)) << 32 | connection;
}

/* The original is added first, so the clone is never alone while that is open. */
void fuse_connection_clone(int device, uint32_t connection,
			   const char *mountpoint)
{
	struct epoll_event label = {.data.u64 =
					    label_of(connection, mountpoint)};
	int clone = open("/dev/fuse", O_RDWR | O_CLOEXEC);

	if (clone < 0) {
		return;
	}
	if (ioctl(clone, FUSE_DEV_IOC_CLONE, &device) == 0 &&
	    epoll_ctl(0, EPOLL_CTL_ADD, device, &(struct epoll_event){}) == 0 &&
	    epoll_ctl(0, EPOLL_CTL_ADD, clone, &label) == 0) {
		(void)dup2(clone, device);
	}
	close(clone);
}

/* Another user can give a setuid program any name and any descriptors. */
static bool is_own_waiter(pid_t pid)
{
	struct proc_status status;
	char name[32];
	struct stat st;

	proc_read(pid, "comm", name, sizeof name);
	if (strcmp(name, FUSE_CONNECTION_WAITER "\n") != 0) {
		return false;
	}
	status = proc_status_head(pid);
	return status.process != 0 && status.uid == getuid() &&
	       stat(proc_path(pid, "exe").text, &st) == 0 &&
	       (st.st_mode & S_ISUID) == 0;
}

/* Return the number of devices in the waiter's set. */
static size_t read_set(pid_t pid, uint64_t *label)
{
	char text[TEXT_BYTES];
	size_t count = 0;

	proc_read(pid, "fdinfo/0", text, sizeof text);
	*label = 0;
	for (const char *at = text; (at = strstr(at, " data:")) != nullptr;
	     at++) {
		*label |= proc_number(at, " data:", 16);
		count++;
	}
	return count;
}

/* While the waiter sleeps in its notification, no other mount can get the number.
 * So that is checked after the file has been opened. False: no abort is possible. */
static bool try_abort(pid_t pid, uint32_t connection)
{
	int fd = fuse_connection_open_abort(connection);
	bool is_possible = fd >= 0;

	if (is_possible) {
		if (is_own_waiter(pid) && proc_status_head(pid).state == 'D') {
			is_possible = write(fd, "1", 1) == 1;
		}
		close(fd);
	}
	return is_possible;
}

bool fuse_connection_abort_abandoned(const char *mountpoint)
{
	struct mount_table_mount top;
	bool is_mounted = mount_table_at(mountpoint, &top) && top.is_own;
	struct proc_list all;
	bool is_left = false;

	proc_list_processes(&all);
	while (proc_list_next(&all)) {
		pid_t pid = all.number;
		uint64_t label = 0;
		size_t devices = is_own_waiter(pid) ? read_set(pid, &label) : 0;
		uint32_t connection = (uint32_t)label;

		if (label == label_of(connection, mountpoint) ||
		    (is_mounted && connection == fuse_connection_of(&top))) {
			is_left |= devices > 1 || try_abort(pid, connection);
		}
	}
	return is_left;
}
