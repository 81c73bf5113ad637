/* SPDX-License-Identifier: Apache-2.0 */
/* device_order.c - tells a sanitizer how /dev/fuse orders the threads of a daemon.
 *
 * A thread that takes a request sees everything that another thread did before it answered the
 * previous one. The kernel guarantees that, and a counter expresses it in the memory model of C.
 *
 * The next request may also free the memory of a reply before writev(2) has returned, and a
 * sanitizer would look at that memory afterwards. So the system call is made directly. The writev()
 * here takes the place of the C library's, also for libfuse. */
#include <dlfcn.h>
#include <stdatomic.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/uio.h>
#include <unistd.h>

#include "fs/mount/kernel/fuse_device.h"

typeof(fuse_device_receive) __real_fuse_device_receive,
	__wrap_fuse_device_receive;

static atomic_uint messages;

ssize_t __wrap_fuse_device_receive(int device, void *inbox, size_t size)
{
	ssize_t count = __real_fuse_device_receive(device, inbox, size);

	(void)atomic_load_explicit(&messages, memory_order_acquire);
	return count;
}

static bool is_fuse_device(int fd)
{
	struct stat file;

	return fstat(fd, &file) == 0 && file.st_rdev == makedev(10, 229);
}

ssize_t writev(int fd, const struct iovec *parts, int count)
{
	typeof(writev) *next;

	if (is_fuse_device(fd)) {
		atomic_fetch_add_explicit(&messages, 1, memory_order_release);
		return syscall(SYS_writev, fd, parts, count);
	}
	*(void **)&next = dlsym(RTLD_NEXT, "writev");
	return next(fd, parts, count);
}
