/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/offline/scratch.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/status.h"
#include "fs/tree/tree.h"

enum {
	OPEN_DIRECTORY = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC,
	QUEUE_NAME_BYTES = 24,
};

static struct scratch *_Atomic newest;

/* --- Removing, in the subprocess ------------------------------------------ */

/* Each subdirectory is moved to the top, as .0, .1 and so on, and emptied there. So
 * any depth needs neither a stack nor a long path. */
struct removal {
	int top;
	size_t queued_count;
};

static const char *queue_name(char name[QUEUE_NAME_BYTES], size_t number)
{
	(void)snprintf(name, QUEUE_NAME_BYTES, ".%zu", number);
	return name;
}

static void remove_or_queue(struct removal *r, int fd, const char *name)
{
	char queued[QUEUE_NAME_BYTES];

	if (unlinkat(fd, name, 0) != 0 && errno == EISDIR &&
	    fchmodat(fd, name, S_IRWXU, 0) == 0) {
		(void)renameat(fd, name, r->top,
			       queue_name(queued, r->queued_count++));
	}
}

static bool is_dots(const char *name)
{
	return strcmp(name, ".") == 0 || strcmp(name, "..") == 0;
}

static void empty(struct removal *r, const char *name)
{
	bool is_top = is_dots(name);
	int fd = openat(r->top, name, OPEN_DIRECTORY);
	DIR *dir = fd >= 0 ? fdopendir(fd) : nullptr;
	const struct dirent *d;

	if (dir == nullptr) {
		return;
	}
	while ((d = readdir(dir)) != nullptr) {
		if (is_top ? d->d_name[0] != '.' : !is_dots(d->d_name)) {
			remove_or_queue(r, fd, d->d_name);
		}
	}
	closedir(dir);
}

/* Whoever may write to the parent can give the path to another directory. */
static bool is_same(int fd, const struct stat *identity)
{
	struct stat now;

	return fstat(fd, &now) == 0 && now.st_dev == identity->st_dev &&
	       now.st_ino == identity->st_ino;
}

static void remove_when_closed(int socket, const void *context)
{
	const struct scratch *s = context;
	struct removal r = {.queued_count = 0};
	char name[QUEUE_NAME_BYTES];

	(void)setsid(); /* a SIGKILL for the whole job misses this process */
	(void)TEMP_FAILURE_RETRY(read(socket, name, 1));
	r.top = open(s->path, OPEN_DIRECTORY);
	if (!is_same(r.top, &s->identity)) {
		return;
	}
	empty(&r, ".");
	for (size_t i = 0; i < r.queued_count; i++) {
		empty(&r, queue_name(name, i));
		(void)unlinkat(r.top, name, AT_REMOVEDIR);
	}
	(void)rmdir(s->path);
}

/* --- Signals -------------------------------------------------------------- */

static void await_removal(const struct scratch *s)
{
	(void)shutdown(s->remover.socket, SHUT_RDWR);
	(void)TEMP_FAILURE_RETRY(waitpid(s->remover.pid, nullptr, 0));
}

static void on_signal(int number)
{
	for (const struct scratch *s = newest; s != nullptr; s = s->older) {
		await_removal(s);
	}
	(void)signal(number, SIG_DFL);
	(void)raise(number);
}

/* A signal that the caller ignores, as nohup(1) does, stays ignored. */
static void catch_signals(void)
{
	static const int numbers[] = {SIGHUP, SIGINT, SIGQUIT, SIGPIPE,
				      SIGTERM};
	struct sigaction action = {.sa_handler = on_signal};

	sigfillset(&action.sa_mask);
	for (size_t i = 0; i < COUNT_OF(numbers); i++) {
		struct sigaction old;

		if (sigaction(numbers[i], nullptr, &old) == 0 &&
		    old.sa_handler != SIG_IGN) {
			(void)sigaction(numbers[i], &action, nullptr);
		}
	}
}

/* --- Opening and closing -------------------------------------------------- */

static bool is_empty(int fd)
{
	int copy = openat(fd, ".", OPEN_DIRECTORY);
	DIR *dir = copy >= 0 ? fdopendir(copy) : nullptr;
	const struct dirent *d;

	if (dir == nullptr) {
		return false;
	}
	do {
		d = readdir(dir);
	} while (d != nullptr && is_dots(d->d_name));
	closedir(dir);
	return d == nullptr;
}

/* Check that this is the directory just made, and make it private. False: errno is
 * set. */
static bool take(struct scratch *s)
{
	s->fd = open(s->path, OPEN_DIRECTORY);
	if (s->fd < 0 || fstat(s->fd, &s->identity) != 0) {
		return false;
	}
	if (s->identity.st_uid != geteuid() || !is_empty(s->fd)) {
		errno = EPERM;
		return false;
	}
	return (fremovexattr(s->fd, FS_ACL_DEFAULT) == 0 || errno == ENODATA ||
		errno == EOPNOTSUPP) &&
	       fchmod(s->fd, S_IRWXU) == 0;
}

static int make(struct scratch *s, const char *parent, struct buffer *problem)
{
	const struct subprocess_task task = {"raftfs-scratch",
					     remove_when_closed, s};
	bool is_made = mkdtemp(s->path) != nullptr;
	int rc;

	if (is_made && take(s)) {
		s->remover = subprocess_start(&task);
	}
	if (s->remover.pid > 0) {
		return 0;
	}
	rc = status_failed(problem, "make a private directory in", parent);
	if (s->fd >= 0) {
		close(s->fd);
	}
	if (is_made) {
		(void)rmdir(s->path);
	}
	mem_free(s->path);
	return rc;
}

int scratch_open(struct scratch *s, const char *parent, const char *prefix,
		 struct buffer *problem)
{
	sigset_t all;
	sigset_t before;
	int rc;

	*s = (struct scratch){.path = mem_printf("%s/%sXXXXXX", parent, prefix),
			      .fd = -1,
			      .older = newest};
	sigfillset(&all);
	(void)sigprocmask(SIG_SETMASK, &all, &before);
	rc = make(s, parent, problem);
	if (rc == 0) {
		newest = s;
		catch_signals();
	}
	(void)sigprocmask(SIG_SETMASK, &before, nullptr);
	return rc;
}

void scratch_close(struct scratch *s)
{
	CHECK(s == newest);
	close(s->fd);
	await_removal(s);
	newest = s->older;
	close(s->remover.socket);
	if (access(s->path, F_OK) == 0) {
		log_warn("cannot remove the directory %s", s->path);
	}
	mem_free(s->path);
}
