/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/kernel/relatives.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "fs/mount/kernel/proc_status.h"

pid_t relatives_parent(pid_t process)
{
	char path[32], status[512] = "";
	ssize_t size;
	int fd;

	snprintf(path, sizeof path, "/proc/%d/status", (int)process);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0) {
		return 0;
	}
	size = read(fd, status, sizeof status - 1);
	close(fd);
	return size > 0 ? (pid_t)proc_status_number(status, "\nPPid:", 10) : 0;
}

/* Not every kernel has /proc/PID/task/TID/children. */
void relatives_list_children(pid_t process, struct buffer *children)
{
	DIR *dir = opendir("/proc");
	const struct dirent *entry;

	if (dir == nullptr) {
		return;
	}
	while ((entry = readdir(dir)) != nullptr) {
		pid_t other = (pid_t)strtol(entry->d_name, nullptr, 10);

		if (other > 0 && relatives_parent(other) == process) {
			buffer_append(children, &other, sizeof other);
		}
	}
	closedir(dir);
}

bool relatives_is_gone(pid_t process)
{
	return process > 0 && kill(process, 0) != 0 && errno == ESRCH;
}
