/* SPDX-License-Identifier: Apache-2.0 */
/* async_renamer.c - renames files with io_uring(7), as Node.js does with libuv 1.45 to 1.48.
 *
 * It reads the old and the new path from two lines, and prints the errno or 0. */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "tests/posix/async.h"

static bool read_path(char path[PATH_MAX])
{
	if (fgets(path, PATH_MAX, stdin) == nullptr) {
		return false;
	}
	path[strcspn(path, "\n")] = '\0';
	return true;
}

int main(void)
{
	char from[PATH_MAX], to[PATH_MAX];

	setlinebuf(stdout);
	while (read_path(from) && read_path(to)) {
		printf("%d\n", async_ring_rename(from, to) == 0 ? 0 : errno);
	}
	return 0;
}
