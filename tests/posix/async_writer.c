/* SPDX-License-Identifier: Apache-2.0 */
/* async_writer.c - appends to a file asynchronously, as a test tells it to.
 *
 *   async_writer FILE io_submit|many|ring|worker|polled direct|buffered
 *
 * It opens FILE and prints "open". Then it reads one command a line, and prints
 * the result of each, which is a number or the name of an error:
 *
 *   append SIZE      each 8 bytes are "[", their position / 8 in hex, and "]"
 *   truncate SIZE    with ftruncate(2)
 *
 * The kernel sends appends one by one, so `many` writes at offset 0 instead. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tests/posix/async.h"

enum { WORD_BYTES = 8, SIZE_BYTES_MAX = 16 << 20 };

static const struct way {
	const char *name;
	ssize_t (*run)(const struct transfer *t);
} ways[] = {
	{"io_submit", async_submit},   {"many", async_submit_many},
	{"ring", async_ring},	       {"worker", async_ring_by_worker},
	{"polled", async_ring_polled},
};

static ssize_t append(const struct way *way, int fd, size_t size)
{
	static alignas(4096) char data[SIZE_BYTES_MAX + WORD_BYTES + 1];
	static size_t filled;

	if (size > SIZE_BYTES_MAX) {
		errno = E2BIG;
		return -1;
	}
	for (; filled < size; filled += WORD_BYTES) {
		snprintf(data + filled, WORD_BYTES + 1, "[%06x]",
			 (unsigned)(filled / WORD_BYTES) & 0xffffff);
	}
	return way->run(&(struct transfer){
		.writes = true, .fd = fd, .data = data, .size = size});
}

static int serve(const struct way *way, const char *path, int flags)
{
	bool appends = way->run != async_submit_many;
	int fd = open(path, O_WRONLY | (appends ? O_APPEND : 0) | flags);
	char line[64];

	if (fd < 0) {
		perror(path);
		return 1;
	}
	setlinebuf(stdout);
	puts("open");
	while (fgets(line, sizeof line, stdin) != nullptr) {
		size_t size = strtoul(line + strcspn(line, " "), nullptr, 10);
		ssize_t result = strncmp(line, "append ", 7) == 0
					 ? append(way, fd, size)
					 : ftruncate(fd, (off_t)size);

		if (result < 0) {
			puts(strerrorname_np(errno));
		} else {
			printf("%zd\n", result);
		}
	}
	return close(fd) == 0 ? 0 : 1;
}

int main(int argc, char **argv)
{
	for (size_t i = 0; argc == 4 && i < sizeof ways / sizeof ways[0]; i++) {
		if (strcmp(argv[2], ways[i].name) == 0) {
			return serve(&ways[i], argv[1],
				     strcmp(argv[3], "direct") == 0 ? O_DIRECT
								    : 0);
		}
	}
	fputs("usage: async_writer FILE WAY direct|buffered\n", stderr);
	return 2;
}
