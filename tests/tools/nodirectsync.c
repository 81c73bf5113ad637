/* SPDX-License-Identifier: Apache-2.0 */
/* nodirectsync.c - leaves out the sync after each direct write in a test build
 * of the daemon, through the linker's --wrap. Such a write has reached the
 * device, so it is lost only if the device has a volatile cache. */
#include <fcntl.h>
#include <unistd.h>

ssize_t __real_pwrite(int fd, const void *data, size_t size, off_t at);
ssize_t __wrap_pwrite(int fd, const void *data, size_t size, off_t at);
int __real_fdatasync(int fd);
int __wrap_fdatasync(int fd);

static thread_local bool was_direct;

ssize_t __wrap_pwrite(int fd, const void *data, size_t size, off_t at)
{
	was_direct = (fcntl(fd, F_GETFL) & O_DIRECT) != 0;
	return __real_pwrite(fd, data, size, at);
}

int __wrap_fdatasync(int fd)
{
	bool is_left_out = was_direct;

	was_direct = false;
	return is_left_out ? 0 : __real_fdatasync(fd);
}
