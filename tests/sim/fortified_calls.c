/* SPDX-License-Identifier: Apache-2.0 */
/* fortified_calls.c - the names under which code with _FORTIFY_SOURCE calls functions that the
 * simulator replaces. Without these, such a call would reach the real machine. */
#include <stdarg.h>
#include <sys/types.h>

#include "base/check.h"
#include "tests/sim/system_call.h"

int __wrap_open(const char *path, int flags, ...);
int __wrap_openat(int from, const char *path, int flags, ...);
ssize_t __wrap_read(int fd, void *data, size_t size);
ssize_t __wrap_pread(int fd, void *data, size_t size, off_t offset);
int __wrap_vasprintf(char **text, const char *format, va_list arguments);

WRAP(int, __open_2, const char *path, int flags)
{
	return __wrap_open(path, flags);
}

WRAP(int, __openat_2, int from, const char *path, int flags)
{
	return __wrap_openat(from, path, flags);
}

WRAP(ssize_t, __read_chk, int fd, void *data, size_t size, size_t room)
{
	CHECK(size <= room);
	return __wrap_read(fd, data, size);
}

WRAP(ssize_t, __pread_chk, int fd, void *data, size_t size, off_t offset,
     size_t room)
{
	CHECK(size <= room);
	return __wrap_pread(fd, data, size, offset);
}

WRAP(int, __vasprintf_chk, char **text, int, const char *format,
     va_list arguments)
{
	return __wrap_vasprintf(text, format, arguments);
}
