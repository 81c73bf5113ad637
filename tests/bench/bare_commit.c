/* SPDX-License-Identifier: Apache-2.0 */
/* bare_commit.c - see bare_commit.h. */
#include "tests/bench/bare_commit.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/bench/measure.h"
#include "tests/bench/sockets.h"

enum {
	SECTOR_BYTES = 512,
	LARGE_BYTES_MIN = 64 << 10,
	FILE_BYTES = 16 << 20,
	FOLLOWERS = 2,
	SILENCE_MS_MAX = 60000,
};

/* The replica in this process. */
static int log_fd, large_fd;
static off_t log_pos;
static struct {
	uint32_t size; /* in whole sectors, with this field */
	char data[BARE_COMMIT_BYTES_MAX + SECTOR_BYTES];
} record;

static struct follower {
	pid_t pid;
	int fd;
	uint64_t reply_count;
} followers[FOLLOWERS];
static uint64_t sent_count;

static void log_open(const char *directory, int number)
{
	static char zeros[256 << 10]; /* as in raft/log/log_segments.c */
	char path[PATH_MAX];

	snprintf(path, sizeof path, "%s/floor.%d", directory, number);
	log_fd = open(path, O_RDWR | O_CREAT, 0600);
	if (log_fd < 0) {
		die(path);
	}
	while (lseek(log_fd, 0, SEEK_END) < FILE_BYTES) {
		if (write(log_fd, zeros, sizeof zeros) != sizeof zeros) {
			die(path);
		}
	}
	if (fsync(log_fd) != 0) {
		die(path);
	}
	log_pos = 0;
	snprintf(path, sizeof path, "%s/floor-large.%d", directory, number);
	large_fd = open(path, O_WRONLY | O_CREAT | O_APPEND, 0600);
	if (large_fd < 0) {
		die(path);
	}
}

static ssize_t write_in_circle(void)
{
	off_t pos = log_pos + record.size > FILE_BYTES ? 0 : log_pos;

	log_pos = pos + record.size;
	return pwrite(log_fd, &record, record.size, pos);
}

static void log_append(void)
{
	bool is_large = record.size >= LARGE_BYTES_MIN;
	ssize_t n = is_large ? write(large_fd, &record, record.size)
			     : write_in_circle();

	if (n != record.size) {
		die("the log");
	}
	if (fdatasync(is_large ? large_fd : log_fd) != 0) {
		die("the log");
	}
}

static void record_fill(const void *data, size_t size)
{
	size_t used = sizeof record.size + size;

	if (size > BARE_COMMIT_BYTES_MAX) {
		errno = EMSGSIZE;
		die("a record");
	}
	record.size = (uint32_t)((used + SECTOR_BYTES - 1) / SECTOR_BYTES *
				 SECTOR_BYTES);
	memcpy(record.data, data, size);
}

static bool record_receive(int fd)
{
	return socket_receive(fd, &record, SECTOR_BYTES) &&
	       socket_receive(fd, (char *)&record + SECTOR_BYTES,
			      record.size - SECTOR_BYTES);
}

/* The first reply says that the follower is ready. */
[[noreturn]] static void follow(int fd, const char *directory, int number)
{
	log_open(directory, number);
	while (socket_send(fd, "y", 1) && record_receive(fd)) {
		log_append();
	}
	_exit(0);
}

static void start_follower(const char *directory, int index)
{
	int ends[2];
	pid_t pid;

	socket_pair(ends);
	pid = fork();
	if (pid < 0) {
		die("fork");
	}
	if (pid == 0) {
		close(ends[0]);
		for (int i = 0; i < index; i++) {
			close(followers[i].fd);
		}
		follow(ends[1], directory, index + 1);
	}
	close(ends[1]);
	followers[index] = (struct follower){.pid = pid, .fd = ends[0]};
}

void bare_commit_start(const char *directory)
{
	char ready;

	for (int i = 0; i < FOLLOWERS; i++) {
		start_follower(directory, i);
	}
	log_open(directory, 0);
	for (int i = 0; i < FOLLOWERS; i++) {
		if (!socket_receive(followers[i].fd, &ready, 1)) {
			die("a follower has ended");
		}
	}
	sent_count = 0;
}

void bare_commit_stop(void)
{
	for (int i = 0; i < FOLLOWERS; i++) {
		close(followers[i].fd);
		waitpid(followers[i].pid, nullptr, 0);
	}
	close(log_fd);
	close(large_fd);
}

static void take_replies(void)
{
	struct pollfd ready[FOLLOWERS];
	char replies[64];

	for (int i = 0; i < FOLLOWERS; i++) {
		ready[i] = (struct pollfd){.fd = followers[i].fd,
					   .events = POLLIN};
	}
	if (poll(ready, FOLLOWERS, SILENCE_MS_MAX) <= 0) {
		die("the followers are silent");
	}
	for (int i = 0; i < FOLLOWERS; i++) {
		if (ready[i].revents != 0) {
			ssize_t n = read(ready[i].fd, replies, sizeof replies);

			if (n <= 0) {
				die("a follower has ended");
			}
			followers[i].reply_count += (uint64_t)n;
		}
	}
}

void bare_commit(const void *data, size_t size)
{
	record_fill(data, size);
	for (int i = 0; i < FOLLOWERS; i++) {
		if (!socket_send(followers[i].fd, &record, record.size)) {
			die("a follower has ended");
		}
	}
	sent_count++;
	log_append();
	while (followers[0].reply_count < sent_count &&
	       followers[1].reply_count < sent_count) {
		take_replies();
	}
}

void bare_commit_locally(const void *data, size_t size)
{
	record_fill(data, size);
	log_append();
}
