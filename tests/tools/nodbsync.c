/* SPDX-License-Identifier: Apache-2.0 */
/* nodbsync.c - disables the syncs of RocksDB in a test build of the daemon.
 *
 * Every library finds this fsync and fdatasync before those of libc. They do
 * nothing for the tables and the manifest in a directory state-N, and sync all
 * other files. Once the log has been compacted after a flush, a power cut must
 * then lose acknowledged writes. */
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

int fdatasync(int fd);
int fsync(int fd);

static bool is_of_database(int fd)
{
	char path[PATH_MAX], link[64];
	const char *state;
	ssize_t size;

	(void)snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
	size = readlink(link, path, sizeof path - 1);
	path[size < 0 ? 0 : size] = '\0';
	state = strstr(path, "/state-");
	return state != nullptr && (strstr(state, ".sst") != nullptr ||
				    strstr(state, "/MANIFEST-") != nullptr);
}

int fdatasync(int fd)
{
	return is_of_database(fd) ? 0 : (int)syscall(SYS_fdatasync, fd);
}

int fsync(int fd)
{
	return is_of_database(fd) ? 0 : (int)syscall(SYS_fsync, fd);
}
