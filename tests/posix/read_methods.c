/* SPDX-License-Identifier: Apache-2.0 */
/* read_methods.c - whichever way a program reads a file that it has open, it sees what
 * write(2) has put there.
 *
 *   ways FILE [OTHER]
 *
 * FILE is opened once and read after each change. The changes are made through
 * the same path, or through OTHER, the same file on another node. Each read is
 * made once, after the change has returned.
 *
 * Some ways use the kernel's pages or its cached size without asking the daemon, so
 * they see another node's change late. An fstat(2) precedes them, after which they must
 * be right (raftfs-mmap(7)). A last part waits until they catch up without it. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "tests/lib/deadline.h"
#include "tests/lib/kernel.h"
#include "tests/posix/async.h"

enum { ROUNDS = 50, KINDS = 5, BUFFER_BYTES = 8192 };

static int pipe_ends[2];
static int copy; /* a file beside it */
static int map_flags = MAP_SHARED;

static ssize_t by_read(int fd, char *buf, size_t size)
{
	return pread(fd, buf, size, 0);
}

static ssize_t by_sendfile(int fd, char *buf, size_t size)
{
	off_t at = 0;
	ssize_t count = sendfile(pipe_ends[1], fd, &at, size);

	return count > 0 ? read(pipe_ends[0], buf, size) : count;
}

static ssize_t by_splice(int fd, char *buf, size_t size)
{
	off_t at = 0;
	ssize_t count = splice(fd, &at, pipe_ends[1], nullptr, size, 0);

	return count > 0 ? read(pipe_ends[0], buf, size) : count;
}

static ssize_t by_copy(int fd, char *buf, size_t size)
{
	off_t from = 0, to = 0;
	ssize_t count = copy_file_range(fd, &from, copy, &to, size, 0);

	return count > 0 ? pread(copy, buf, (size_t)count, 0) : count;
}

static ssize_t by_io_submit(int fd, char *buf, size_t size)
{
	return async_submit(
		&(struct transfer){.fd = fd, .data = buf, .size = size});
}

static ssize_t by_io_uring(int fd, char *buf, size_t size)
{
	return async_ring(
		&(struct transfer){.fd = fd, .data = buf, .size = size});
}

/* The same, bypassing the page cache. An asynchronous read ends at the size
 * that the kernel has cached. */
static ssize_t directly(int fd, char *buf, size_t size,
			ssize_t (*by)(int fd, char *buf, size_t size))
{
	ssize_t count;

	fcntl(fd, F_SETFL, O_DIRECT);
	count = by(fd, buf, size);
	fcntl(fd, F_SETFL, 0);
	return count;
}

static ssize_t by_direct(int fd, char *buf, size_t size)
{
	return directly(fd, buf, size, by_read);
}

static ssize_t by_direct_submit(int fd, char *buf, size_t size)
{
	return directly(fd, buf, size, by_io_submit);
}

static ssize_t by_direct_ring(int fd, char *buf, size_t size)
{
	return directly(fd, buf, size, by_io_uring);
}

/* A map does not tell the length of the file, so pread(2) finds it. */
static ssize_t by_map(int fd, char *buf, size_t size)
{
	static const char *map;
	ssize_t count = pread(fd, buf, size, 0);

	if (map == nullptr) {
		map = mmap(nullptr, size, PROT_READ, map_flags, fd, 0);
	}
	if (map == MAP_FAILED) {
		return -1;
	}
	if (count > 0) {
		memcpy(buf, map, (size_t)count);
	}
	return count;
}

static const struct way {
	const char *name;
	ssize_t (*read)(int fd, char *buf, size_t size);
	bool uses_cache;
} ways[] = {
	{"read", by_read, false},
	{"O_DIRECT", by_direct, false},
	{"sendfile", by_sendfile, true},
	{"splice", by_splice, true},
	{"copy_file_range", by_copy, true},
	{"io_submit", by_io_submit, false},
	{"io_uring", by_io_uring, false},
	{"O_DIRECT io_submit", by_direct_submit, true},
	{"O_DIRECT io_uring", by_direct_ring, true},
	{"mmap", by_map, false},
};

/* Make the file longer or shorter, or keep its length. The change overwrites in
 * place, rewrites the file or appends. */
static size_t change(const char *path, unsigned round, char *content,
		     size_t size)
{
	static const int how[KINDS] = {O_TRUNC, O_APPEND, 0, O_APPEND, O_TRUNC};
	int flags = how[round % KINDS];
	size_t count = flags == 0 ? size : 1 + round * 37 % 700;
	char *at = content + (flags == O_APPEND ? size : 0);
	int fd = open(path, O_WRONLY | flags);

	memset(at, 'a' + (char)(round % 26), count);
	if (fd < 0 || write(fd, at, count) != (ssize_t)count ||
	    close(fd) != 0) {
		perror(path);
		exit(1);
	}
	return (size_t)(at - content) + count;
}

/* Return nullptr, or what is wrong. */
static const char *judge(const struct way *way, int fd, const char *content,
			 size_t size)
{
	static alignas(4096) char got[BUFFER_BYTES];
	static char text[100];
	ssize_t count = way->read(fd, got, sizeof got);

	if (count < 0) {
		/* The kernel may not support this. */
		return errno == ENOSYS ? nullptr : strerror(errno);
	}
	if (count == (ssize_t)size && memcmp(got, content, size) == 0) {
		return nullptr;
	}
	snprintf(text, sizeof text, "%zd bytes '%c...', not %zu '%c...'", count,
		 count > 0 ? got[0] : ' ', size, content[0]);
	return text;
}

static void check(const struct way *way, int fd, const char *content,
		  size_t size)
{
	const char *wrong = judge(way, fd, content, size);

	if (wrong != nullptr) {
		printf("%s: %s\n", way->name, wrong);
		exit(1);
	}
}

static void refresh_cache(int fd)
{
	struct stat status;

	if (fstat(fd, &status) != 0) {
		perror("fstat");
		exit(1);
	}
}

static void check_cache_catches_up(const struct way *way, int fd,
				   const char *other)
{
	char content[BUFFER_BYTES];
	size_t size = 0;

	for (unsigned round = 0; round < KINDS; round++) {
		time_t end = time(nullptr) + deadline_seconds();
		const char *wrong;

		size = change(other, round, content, size);
		while ((wrong = judge(way, fd, content, size)) != nullptr) {
			if (time(nullptr) > end) {
				printf("%s stays behind: %s\n", way->name,
				       wrong);
				exit(1);
			}
		}
	}
}

int main(int argc, char **argv)
{
	const bool is_remote = argc > 2;
	const size_t count = sizeof ways / sizeof ways[0];
	char content[BUFFER_BYTES];
	size_t size = 0;
	int fd;

	if (argc < 2) {
		fputs("usage: ways FILE [OTHER]\n", stderr);
		return 2;
	}
	snprintf(content, sizeof content, "%s.copy", argv[1]);
	copy = open(content, O_RDWR | O_CREAT, 0644);
	close(open(argv[1], O_WRONLY | O_CREAT, 0644));
	fd = open(argv[1], O_RDONLY);
	if (copy < 0 || fd < 0 || pipe(pipe_ends) != 0) {
		perror(argv[1]);
		return 1;
	}
	if (!kernel_allows(6, 6, "a shared map shows what was written")) {
		map_flags = MAP_PRIVATE;
	}
	for (unsigned round = 0; round < ROUNDS; round++) {
		size = change(argv[argc - 1], round, content, size);
		for (size_t i = 0; i < count; i++) {
			const struct way *way = &ways[(i + round) % count];

			if (is_remote && way->uses_cache) {
				refresh_cache(fd);
			}
			check(way, fd, content, size);
		}
	}
	for (size_t i = 0; i < count; i++) {
		if (is_remote && ways[i].uses_cache) {
			check_cache_catches_up(&ways[i], fd, argv[2]);
		}
	}
	return 0;
}
