/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/inotify/watch_scan.h"
#include "base/check.h"

#include <ctype.h>
#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/fanotify.h>
#include <time.h>
#include <unistd.h>

constexpr uint64_t EVERY_INODE = UINT64_MAX;

static int by_number(const void *a, const void *b)
{
	uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

	return (x > y) - (x < y);
}

/* Return the number after `key` in a line of fdinfo, or 0. */
static uint64_t field_of(const char *line, const char *key)
{
	const char *found = strstr(line, key);

	return found != nullptr ? strtoull(found + strlen(key), nullptr, 16)
				: 0;
}

/* The major number of a FUSE mount is 0, so sdev is the minor. */
static void read_marks(struct watch_scan *s, int fd)
{
	char text[512];
	FILE *info;

	snprintf(text, sizeof text, "/proc/%d/fdinfo/%d", s->pid, fd);
	info = fopen(text, "re");
	if (info == nullptr) {
		return;
	}
	while (fgets(text, sizeof text, info) != nullptr) {
		uint64_t ino = field_of(text, " ino:");

		if (ino == 0 && (field_of(text, " mask:") & FAN_CLOSE_WRITE)) {
			ino = EVERY_INODE;
		}
		if (ino != 0 && (field_of(text, " sdev:") == s->minor ||
				 field_of(text, " mnt_id:") == s->mount_id)) {
			buffer_append(&s->found, &ino, sizeof ino);
			s->has_met_fanotify |= strstr(text, "fanotify") == text;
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

/* Return the next name that is a number, or close the directory and return
 * nullptr. */
static const char *next_number(DIR **directory)
{
	const struct dirent *entry;

	if (*directory == nullptr) {
		return nullptr;
	}
	while ((entry = readdir(*directory)) != nullptr) {
		if (isdigit((unsigned char)entry->d_name[0])) {
			return entry->d_name;
		}
	}
	(void)closedir(*directory);
	*directory = nullptr;
	return nullptr;
}

/* Examine one descriptor, or go to the next process. False: there is none. */
static bool scan_next(struct watch_scan *s)
{
	const char *name = next_number(&s->descriptors);
	char path[32];

	if (name != nullptr) {
		if (is_notifier(s->descriptors, name)) {
			read_marks(s, atoi(name));
		}
		return true;
	}
	name = next_number(&s->processes);
	if (name != nullptr && atoi(name) != getpid()) {
		s->pid = atoi(name);
		snprintf(path, sizeof path, "/proc/%d/fd", s->pid);
		s->descriptors = opendir(path);
	}
	return name != nullptr;
}

static uint64_t processor_us(void)
{
	struct timespec t;

	clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
	return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

void watch_scan_begin(struct watch_scan *s,
		      const struct mount_table_mount *mount, uint64_t now_ms)
{
	CHECK(!s->is_running);
	s->is_running = true;
	s->began_ms = now_ms;
	s->spent_us = 0;
	s->minor = (uint32_t)atoi(mount->device + strlen("0:"));
	s->mount_id = (uint32_t)mount->id;
	s->processes = opendir("/proc");
	buffer_reset(&s->found);
}

bool watch_scan_continue(struct watch_scan *s)
{
	enum { STEPS = 512 };
	uint64_t began_us = processor_us();

	for (int i = 0; i < STEPS && s->is_running; i++) {
		s->is_running = scan_next(s);
	}
	if (!s->is_running && s->found.size > 0) {
		qsort(s->found.data, s->found.size / sizeof(uint64_t),
		      sizeof(uint64_t), by_number);
	}
	s->spent_us += processor_us() - began_us;
	if (!s->is_running || s->spent_us > s->cost_us) {
		s->cost_us = s->spent_us;
	}
	return s->is_running;
}

void watch_scan_deinit(struct watch_scan *s)
{
	if (s->descriptors != nullptr) {
		(void)closedir(s->descriptors);
	}
	if (s->processes != nullptr) {
		(void)closedir(s->processes);
	}
	buffer_deinit(&s->found);
	*s = (struct watch_scan){};
}

bool watch_scan_has(const struct buffer *watched, uint64_t ino)
{
	const uint64_t *inos = (const void *)watched->data;
	size_t count = watched->size / sizeof ino;

	return count > 0 &&
	       (inos[count - 1] == EVERY_INODE ||
		bsearch(&ino, inos, count, sizeof ino, by_number) != nullptr);
}
