/* SPDX-License-Identifier: Apache-2.0 */
/* large.c - measures one large file, in calls of 1 MiB.
 *
 *   large FILE MIB    writes and syncs it, reads it, and reads it again
 *
 * The content is random, so that a filesystem gains nothing by compression. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <unistd.h>

#include "tests/bench/measure.h"

enum { MIB = 1 << 20 };

static void print_speed(const char *name, size_t size_mib, int64_t start_ns)
{
	printf("%s %g MiB/s\n", name,
	       (double)size_mib * 1e9 / (double)(clock_ns() - start_ns));
}

static void write_file(const char *path, size_t size_mib)
{
	char *data = malloc(size_mib * MIB);
	int64_t start;
	int fd;

	for (size_t i = 0; i < size_mib; i++) {
		if (data == NULL || getrandom(data + i * MIB, MIB, 0) != MIB) {
			die("random content");
		}
	}
	start = clock_ns();
	fd = open(path, O_WRONLY | O_CREAT | O_EXCL, 0644);
	for (size_t i = 0; i < size_mib; i++) {
		if (fd < 0 || write(fd, data + i * MIB, MIB) != MIB) {
			die(path);
		}
	}
	if (fsync(fd) != 0 || close(fd) != 0) {
		die(path);
	}
	print_speed("large-write", size_mib, start);
	free(data);
}

static void read_file(const char *name, const char *path, size_t size_mib)
{
	static char data[MIB];
	int64_t start = clock_ns();
	int fd = open(path, O_RDONLY);

	for (size_t i = 0; i < size_mib; i++) {
		if (fd < 0 || read(fd, data, MIB) != MIB) {
			die(path);
		}
	}
	close(fd);
	print_speed(name, size_mib, start);
}

int main(int argc, char **argv)
{
	int size_mib = argc == 3 ? atoi(argv[2]) : 0;

	if (size_mib <= 0) {
		fputs("usage: large FILE MIB\n", stderr);
		return 2;
	}
	write_file(argv[1], (size_t)size_mib);
	read_file("large-first", argv[1], (size_t)size_mib);
	read_file("large-hot", argv[1], (size_t)size_mib);
	return 0;
}
