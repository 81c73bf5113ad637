/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/mountpoint/fuse_connection.h"

#include <ctype.h>
#include <dirent.h>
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

/* Return the beginning of a file of the process, or "". */
static const char *read_text(const char *pid, const char *name,
			     char text[TEXT_BYTES])
{
	ssize_t size = 0;
	int fd;

	snprintf(text, TEXT_BYTES, "/proc/%s/%s", pid, name);
	fd = open(text, O_RDONLY | O_CLOEXEC);
	if (fd >= 0) {
		size = read(fd, text, TEXT_BYTES - 1);
		close(fd);
	}
	text[size > 0 ? size : 0] = '\0';
	return text;
}

/* Another user can give a setuid program any name and any descriptors. */
static bool is_own_waiter(const char *pid)
{
	char text[TEXT_BYTES], program[TEXT_BYTES], user[32];
	struct stat st;

	snprintf(user, sizeof user, "\nUid:\t%u\t", getuid());
	snprintf(program, sizeof program, "/proc/%s/exe", pid);
	return strcmp(read_text(pid, "comm", text),
		      FUSE_CONNECTION_WAITER "\n") == 0 &&
	       strstr(read_text(pid, "status", text), user) != nullptr &&
	       stat(program, &st) == 0 && (st.st_mode & S_ISUID) == 0;
}

/* Return the number of devices in the waiter's set. */
static size_t read_set(const char *pid, uint64_t *label)
{
	char text[TEXT_BYTES];
	const char *at = read_text(pid, "fdinfo/0", text);
	size_t count = 0;

	for (*label = 0; (at = strstr(at, " data:")) != nullptr; count++) {
		at += strlen(" data:");
		*label |= strtoull(at, nullptr, 16);
	}
	return count;
}

/* While the waiter sleeps in its notification, no other mount can get the number.
 * So that is checked after the file has been opened. False: no abort is possible. */
static bool try_abort(const char *pid, uint32_t connection)
{
	int fd = fuse_connection_open_abort(connection);
	char text[TEXT_BYTES];
	bool is_possible = fd >= 0;

	if (is_possible) {
		if (is_own_waiter(pid) && strstr(read_text(pid, "status", text),
						 "\nState:\tD") != nullptr) {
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
	DIR *all = opendir("/proc");
	const struct dirent *entry;
	bool is_left = false;

	while (all != nullptr && (entry = readdir(all)) != nullptr) {
		const char *pid = entry->d_name;
		uint64_t label = 0;
		size_t devices = isdigit(pid[0]) && is_own_waiter(pid)
					 ? read_set(pid, &label)
					 : 0;
		uint32_t connection = (uint32_t)label;

		if (label == label_of(connection, mountpoint) ||
		    (is_mounted && connection == fuse_connection_of(&top))) {
			is_left |= devices > 1 || try_abort(pid, connection);
		}
	}
	if (all != nullptr) {
		(void)closedir(all);
	}
	return is_left;
}
