/* SPDX-License-Identifier: Apache-2.0 */
/* proc_reads.c - for LD_PRELOAD: records where a daemon opens or reads a file in /proc/PID.
 *
 * Each access appends a line to the file $PROC_READS: "free" or "held", and the path. If the
 * thread holds a mutex, the addresses of its callers follow, for addr2line(1). */
#undef _FORTIFY_SOURCE /* open() and pread() are replaced */
#include <ctype.h>
#include <dirent.h>
#include <dlfcn.h>
#include <execinfo.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { PATH_BYTES = 64, FRAMES_MAX = 16, LINE_BYTES = 512 };

/* Declare `next` as the function that this library hides. */
#define FIND_NEXT(name)                                                        \
	static void *_Atomic found;                                            \
	void *address = found;                                                 \
	found = address =                                                      \
		address != nullptr ? address : dlsym(RTLD_NEXT, #name);        \
	typeof(name) *next;                                                    \
	memcpy(&next, &address, sizeof next)

static thread_local int held_count;

int pthread_mutex_lock(pthread_mutex_t *mutex)
{
	FIND_NEXT(pthread_mutex_lock);
	held_count++;
	return next(mutex);
}

int pthread_mutex_trylock(pthread_mutex_t *mutex)
{
	int error;

	FIND_NEXT(pthread_mutex_trylock);
	error = next(mutex);
	held_count += error == 0;
	return error;
}

int pthread_mutex_unlock(pthread_mutex_t *mutex)
{
	FIND_NEXT(pthread_mutex_unlock);
	held_count--;
	return next(mutex);
}

static int print_callers(char *text)
{
	void *frames[FRAMES_MAX];
	int count = backtrace(frames, FRAMES_MAX);
	int size = 0;
	Dl_info info;

	for (int i = 0; i < count; i++) {
		if (dladdr(frames[i], &info) != 0 &&
		    strstr(info.dli_fname, ".so") == nullptr) {
			size += sprintf(text + size, " %tx",
					(char *)frames[i] -
						(char *)info.dli_fbase - 1);
		}
	}
	return size;
}

/* The first thread of a process serves no request, and holds a mutex while it mounts. */
static void record(const char *path)
{
	const char *report = getenv("PROC_READS");
	char line[LINE_BYTES];
	int size, fd;

	if (report == nullptr || strncmp(path, "/proc/", 6) != 0 ||
	    !isdigit((unsigned char)path[6]) || gettid() == getpid()) {
		return;
	}
	size = sprintf(line, "%s %.*s", held_count != 0 ? "held" : "free",
		       PATH_BYTES, path);
	size += held_count != 0 ? print_callers(line + size) : 0;
	line[size++] = '\n';
	fd = openat(AT_FDCWD, report, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC,
		    0600);
	(void)!write(fd, line, (size_t)size);
	close(fd);
}

int open(const char *file, int oflag, ...)
{
	mode_t mode = 0;
	va_list rest;

	va_start(rest, oflag);
	if ((oflag & O_CREAT) || (oflag & O_TMPFILE) == O_TMPFILE) {
		mode = va_arg(rest, mode_t);
	}
	va_end(rest);
	record(file);
	return openat(AT_FDCWD, file, oflag, mode);
}

DIR *opendir(const char *name)
{
	FIND_NEXT(opendir);
	record(name);
	return next(name);
}

/* The daemon keeps some files open, and reads those in this way. */
ssize_t pread(int fd, void *buf, size_t nbytes, off_t offset)
{
	char link[PATH_BYTES], path[PATH_BYTES] = "";

	snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
	(void)!readlink(link, path, sizeof path - 1);
	record(path);
	return syscall(SYS_pread64, fd, buf, nbytes, offset);
}
