/* SPDX-License-Identifier: Apache-2.0 */
/* aborted_stat.c - for LD_PRELOAD: stat(2) of the path $ABORTED fails as it does on a mount
 * whose daemon exits during the call. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

int stat(const char *file, struct stat *buf)
{
	const char *aborted = getenv("ABORTED");

	if (aborted != nullptr && strcmp(file, aborted) == 0) {
		errno = ECONNABORTED;
		return -1;
	}
	return fstatat(AT_FDCWD, file, buf, 0);
}
