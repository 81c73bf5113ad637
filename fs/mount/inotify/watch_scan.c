/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/inotify/watch_scan.h"
#include "base/check.h"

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

/* The major number of a FUSE mount is 0, so sdev is the minor. */
static void read_marks(struct watch_scan *s, int fd)
{
	char text[512];
	FILE *info;

	snprintf(text, sizeof text, "fdinfo/%d", fd);
	info = proc_open_stream(s->processes.number, text);
	if (info == nullptr) {
		return;
	}
	while (fgets(text, sizeof text, info) != nullptr) {
		uint64_t ino = proc_number(text, " ino:", 16);

		if (ino == 0 &&
		    (proc_number(text, " mask:", 16) & FAN_CLOSE_WRITE)) {
			ino = EVERY_INODE;
		}
		if (ino != 0 &&
		    (proc_number(text, " sdev:", 16) == s->minor ||
		     proc_number(text, " mnt_id:", 16) == s->mount_id)) {
			buffer_append(&s->found, &ino, sizeof ino);
			s->has_met_fanotify |= strstr(text, "fanotify") == text;
		}
	}
	(void)fclose(info);
}

static bool is_notifier(const struct proc_list *fds)
{
	char target[32] = "";

	return readlinkat(fds->fd, fds->name, target, sizeof target - 1) > 0 &&
	       (strcmp(target, "anon_inode:inotify") == 0 ||
		strcmp(target, "anon_inode:[fanotify]") == 0);
}

/* Examine one descriptor, or go to the next process. False: there is none. */
static bool scan_next(struct watch_scan *s)
{
	if (proc_list_next(&s->descriptors)) {
		if (is_notifier(&s->descriptors)) {
			read_marks(s, s->descriptors.number);
		}
		return true;
	}
	if (!proc_list_next(&s->processes)) {
		return false;
	}
	if (s->processes.number != getpid()) {
		proc_list_open(&s->descriptors, s->processes.number, "fd");
	}
	return true;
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
	proc_list_processes(&s->processes);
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
	proc_list_close(&s->descriptors);
	proc_list_close(&s->processes);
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
