/* SPDX-License-Identifier: Apache-2.0 */
/* appends.c - appends lines to a file, in each way that Linux offers.
 *
 *   appends FILE flag|pwritev2|io_submit|io_uring TAG COUNT
 *   appends first FILE SAME   a line through SAME, then the first one after O_TRUNC
 *   appends beyond <>FILE     an asynchronous write that must be refused
 *   appends cut <>FILE        refused writes, then a truncation to one byte */
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#include "tests/posix/async.h"

static ssize_t by_flag(int fd, char *line, size_t size)
{
	return write(fd, line, size);
}

static ssize_t by_pwritev2(int fd, char *line, size_t size)
{
	struct iovec v = {.iov_base = line, .iov_len = size};

	return pwritev2(fd, &v, 1, 0, RWF_APPEND);
}

static ssize_t by_io_submit(int fd, char *line, size_t size)
{
	return async_submit(&(struct transfer){
		.writes = true, .fd = fd, .data = line, .size = size});
}

static ssize_t by_io_uring(int fd, char *line, size_t size)
{
	ssize_t count = async_ring(&(struct transfer){
		.writes = true, .fd = fd, .data = line, .size = size});

	/* The kernel may not support this. */
	return count < 0 && errno == ENOSYS ? write(fd, line, size) : count;
}

static const struct way {
	const char *name;
	ssize_t (*append)(int fd, char *line, size_t size);
	int flags;
} ways[] = {
	{"flag", by_flag, O_APPEND},
	{"pwritev2", by_pwritev2, 0},
	{"io_submit", by_io_submit, O_APPEND},
	{"io_uring", by_io_uring, O_APPEND},
};

static int append(const char *path, const struct way *way, const char *tag,
		  int count)
{
	int fd = open(path, O_WRONLY | way->flags);
	char line[128];

	for (int i = 1; i <= count; i++) {
		int size = snprintf(line, sizeof line, "%s %d %0*d end\n", tag,
				    i, i % 60 + 1, 0);

		if (way->append(fd, line, (size_t)size) != size) {
			perror(way->name);
			return 1;
		}
	}
	return close(fd);
}

/* same_path leads to the file on another mount. So the kernel may send the second
 * append with offset 0, like the write of `echo v > f`. */
static int append_first(const char *path, const char *same_path)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC, 0644);
	int other = open(same_path, O_WRONLY | O_APPEND);

	if (fsync(fd) != 0 || write(other, "one\n", 4) != 4 ||
	    by_pwritev2(fd, (char[]){"two\n"}, 4) != 4) {
		perror(path);
		return 1;
	}
	return 0;
}

/* The file is short, and its directory has no room for BEYOND_BYTES more. */
constexpr off_t BEYOND = 1 << 20;
enum { BEYOND_BYTES = 8192 };
static char zeros[BEYOND_BYTES];

static int write_beyond(int fd)
{
	struct transfer t = {.writes = true,
			     .fd = fd,
			     .data = zeros,
			     .size = sizeof zeros,
			     .offset = BEYOND};

	return async_submit(&t) == -1 && errno == ENOSPC ? 0 : 1;
}

/* Truncate with io_uring(7). A truncation after a refused write of any kind
 * must not be mistaken for the undoing of that write. */
static int cut(int fd)
{
	if (write_beyond(fd) != 0 ||
	    pwrite(fd, zeros, sizeof zeros, BEYOND) != -1) {
		return 1;
	}
	if (async_ring_truncate(fd, 1) == 0) {
		return 0;
	}
	/* The kernel may not support this. */
	return errno == ENOSYS || errno == EINVAL ? ftruncate(fd, 1) : 1;
}

int main(int argc, char **argv)
{
	if (argc == 2 && strcmp(argv[1], "beyond") == 0) {
		return write_beyond(STDIN_FILENO);
	}
	if (argc == 2 && strcmp(argv[1], "cut") == 0) {
		return cut(STDIN_FILENO);
	}
	if (argc == 4 && strcmp(argv[1], "first") == 0) {
		return append_first(argv[2], argv[3]);
	}
	for (size_t i = 0; argc == 5 && i < sizeof ways / sizeof ways[0]; i++) {
		if (strcmp(argv[2], ways[i].name) == 0) {
			return append(argv[1], &ways[i], argv[3],
				      atoi(argv[4]));
		}
	}
	fputs("usage: appends FILE HOW TAG COUNT\n", stderr);
	return 2;
}
