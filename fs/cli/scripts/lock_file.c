/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/scripts/lock_file.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <unistd.h>

#include "base/os/descriptors.h"

enum { FLAGS = O_RDONLY | O_NONBLOCK | O_NOCTTY | O_NOFOLLOW | O_CLOEXEC };

/* The mount may have gone since it was found, and uncovered the local disk. */
static int create(struct lock_file *f)
{
	int error = mount_path_make_directories(&f->path);
	struct stat st;
	int directory;

	if (error != 0) {
		return error;
	}
	directory = open(f->path.directory, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (directory < 0) {
		return errno;
	}
	if (fstat(directory, &st) != 0) {
		error = errno;
	} else if (st.st_dev != f->path.device) {
		error = MOUNT_PATH_FOREIGN;
	} else {
		f->fd = openat(directory, f->path.name, FLAGS | O_CREAT, 0666);
		error = f->fd >= 0 ? 0 : errno;
	}
	close(directory);
	return error;
}

/* The kernel keeps the locks of a directory or a FIFO to itself. */
static int check_type(const struct stat *st)
{
	return S_ISREG(st->st_mode)   ? 0
	       : S_ISDIR(st->st_mode) ? EISDIR
				      : EINVAL;
}

/* In a sticky directory, O_CREAT may be refused for the file of another user. */
static int open_existing(struct lock_file *f)
{
	struct stat st;
	int error = stat(f->path.file, &st) == 0 ? check_type(&st) : errno;

	if (error != 0) {
		return error;
	}
	f->fd = open(f->path.file, FLAGS);
	return f->fd >= 0 ? 0 : errno;
}

int lock_file_open(struct lock_file *f, const char *typed)
{
	int error = mount_path_find(&f->path, typed);
	struct stat st;

	f->fd = -1;
	if (error == 0 && (error = open_existing(f)) == ENOENT) {
		error = create(f);
	}
	if (error != 0) {
		return error;
	}
	if (fstat(f->fd, &st) != 0) {
		return errno;
	}
	f->device = st.st_dev;
	f->inode = st.st_ino;
	return st.st_dev == f->path.device ? check_type(&st)
					   : MOUNT_PATH_FOREIGN;
}

void lock_file_close(struct lock_file *f)
{
	descriptors_close_one(&f->fd);
}

int lock_file_try(const struct lock_file *f)
{
	return flock(f->fd, LOCK_EX | LOCK_NB) == 0 ? 0 : errno;
}

static void interrupt(int)
{
}

/* The alarm repeats, because the first one may come before flock(2) is called. */
int lock_file_wait(const struct lock_file *f, int flags, uint64_t wait_ms)
{
	struct itimerval timer = {
		.it_value = {(time_t)(wait_ms / 1000),
			     (suseconds_t)(wait_ms % 1000) * 1000 + 1},
		.it_interval.tv_usec = 50000};
	sigset_t alarms;
	int error;

	sigemptyset(&alarms);
	sigaddset(&alarms, SIGALRM);
	if (wait_ms != UINT64_MAX) {
		sigaction(SIGALRM, &(struct sigaction){.sa_handler = interrupt},
			  nullptr);
		sigprocmask(SIG_UNBLOCK, &alarms, nullptr);
		setitimer(ITIMER_REAL, &timer, nullptr);
	}
	error = flock(f->fd, LOCK_EX | flags) == 0 ? 0 : errno;
	setitimer(ITIMER_REAL, &(struct itimerval){}, nullptr);
	sigprocmask(SIG_BLOCK, &alarms, nullptr);
	return error;
}

bool lock_file_is_replaced(const struct lock_file *f)
{
	struct stat st;

	if (stat(f->path.file, &st) != 0) {
		return errno == ENOENT || errno == ENOTDIR;
	}
	return st.st_dev != f->device || st.st_ino != f->inode;
}
