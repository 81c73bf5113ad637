/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/watches.h"

#include <ctype.h>
#include <dirent.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static int by_number(const void *a, const void *b)
{
	uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

	return (x > y) - (x < y);
}

/* The major number of a FUSE mount is 0, so sdev is the minor. */
static void read_marks(int pid, int fd, uint32_t minor, struct buffer *watched)
{
	char text[512];
	FILE *info;

	snprintf(text, sizeof text, "/proc/%d/fdinfo/%d", pid, fd);
	info = fopen(text, "re");
	if (info == NULL) {
		return;
	}
	while (fgets(text, sizeof text, info) != NULL) {
		const char *mark = strstr(text, " ino:");
		uint32_t device;
		uint64_t ino;

		if (mark != NULL &&
		    sscanf(mark, " ino:%" SCNx64 " sdev:%" SCNx32, &ino,
			   &device) == 2 &&
		    device == minor) {
			buffer_append(watched, &ino, sizeof ino);
		}
	}
	(void)fclose(info);
}

static bool is_notifier(DIR *fds, const char *name)
{
	char target[32] = "";

	return readlinkat(dirfd(fds), name, target, sizeof target - 1) > 0 &&
	       (strcmp(target, "anon_inode:inotify") == 0 ||
		strcmp(target, "anon_inode:[fanotify]") == 0);
}

/* Return the next name that is a number, or close the folder and return NULL. */
static const char *next_number(DIR *folder)
{
	const struct dirent *entry;

	if (folder == NULL) {
		return NULL;
	}
	while ((entry = readdir(folder)) != NULL) {
		if (isdigit((unsigned char)entry->d_name[0])) {
			return entry->d_name;
		}
	}
	(void)closedir(folder);
	return NULL;
}

static void scan_process(int pid, uint32_t minor, struct buffer *watched)
{
	const char *fd;
	char path[32];
	DIR *fds;

	snprintf(path, sizeof path, "/proc/%d/fd", pid);
	fds = opendir(path);
	while ((fd = next_number(fds)) != NULL) {
		if (is_notifier(fds, fd)) {
			read_marks(pid, atoi(fd), minor, watched);
		}
	}
}

void watches_scan(uint32_t minor, struct buffer *watched)
{
	DIR *processes = opendir("/proc");
	const char *pid;

	buffer_reset(watched);
	while ((pid = next_number(processes)) != NULL) {
		if (atoi(pid) != getpid()) {
			scan_process(atoi(pid), minor, watched);
		}
	}
	if (watched->size > 0) {
		qsort(watched->data, watched->size / sizeof(uint64_t),
		      sizeof(uint64_t), by_number);
	}
}

bool watches_has(const struct buffer *watched, uint64_t ino)
{
	return watched->size > 0 &&
	       bsearch(&ino, watched->data, watched->size / sizeof ino,
		       sizeof ino, by_number) != NULL;
}
