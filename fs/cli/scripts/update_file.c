/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/scripts/update_file.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include "base/limits.h"
#include "base/os/descriptors.h"
#include "fs/cli/find_socket.h"
#include "fs/control/client/draft.h"

enum {
	OPEN_FLAGS = O_NONBLOCK | O_NOCTTY | O_CLOEXEC,
	/* The kernel never splits a read(2) into smaller requests. */
	WHOLE_READ_BYTES = 4096,
};

/* --- The time limit in a hard mount --------------------------------------- */

/* If the daemon cannot recognize this process, any signal ends a call that waits. */
static volatile sig_atomic_t has_expired;

static void on_expiry(int)
{
	has_expired = true;
}

static bool create_timer(timer_t *timer)
{
	int number = SIGRTMIN + 1; /* turn.h has the first */
	struct sigevent event = {.sigev_notify = SIGEV_SIGNAL,
				 .sigev_signo = number};
	sigset_t signals;

	sigaction(number,
		  &(struct sigaction){.sa_handler = on_expiry,
				      .sa_flags = SA_RESTART},
		  nullptr);
	sigemptyset(&signals);
	sigaddset(&signals, number);
	sigprocmask(SIG_UNBLOCK, &signals, nullptr);
	return timer_create(CLOCK_MONOTONIC, &event, timer) == 0;
}

/* An ioctl still fails by itself first, and says whether it has had an effect. */
static void restart_timer(const struct update_file *f)
{
	uint32_t ms = f->path.info.timeout_ms;
	time_t seconds = (ms != 0 ? ms : LIMIT_TIMEOUT_MS) / 1000 + 1;

	if (f->has_timer) {
		(void)timer_settime(f->timer, 0,
				    &(struct itimerspec){{seconds, 0},
							 {seconds, 0}},
				    nullptr);
		has_expired = false;
	}
}

static int unless_expired(int error)
{
	return has_expired && (error == EINTR || error == EAGAIN) ? ETIMEDOUT
								  : error;
}

/* --- Beginning and end ---------------------------------------------------- */

int update_file_init(struct update_file *f, const char *typed)
{
	*f = (struct update_file){.fd = -1};
	f->has_timer = find_socket_lets_wait(typed) && create_timer(&f->timer);
	restart_timer(f);
	return unless_expired(mount_path_find(&f->path, typed));
}

void update_file_deinit(struct update_file *f)
{
	descriptors_close_one(&f->fd);
	buffer_deinit(&f->content);
	if (f->has_timer) {
		timer_delete(f->timer);
	}
}

/* Return errno after a call on a file that has just existed. A call gets EINTR if
 * this process is stopped in it. */
static int error_or_change(void)
{
	return errno == ENOENT || errno == ESTALE || errno == EINTR ? EAGAIN
								    : errno;
}

static bool is_same(const struct stat *a, const struct stat *b)
{
	return a->st_dev == b->st_dev && a->st_ino == b->st_ino;
}

/* This only saves running the filter in vain. A sandbox may refuse the call. */
static int check_access(const char *path, int mode)
{
	return faccessat(AT_FDCWD, path, mode, AT_EACCESS) != 0 &&
			       (errno == EACCES || errno == EROFS)
		       ? errno
		       : 0;
}

static int get_version(int fd, uint64_t *version)
{
	return ioctl(fd, RAFTFS_FILE_VERSION, version) == 0 ? 0
							    : error_or_change();
}

/* --- A file that exists --------------------------------------------------- */

static int open_existing(struct update_file *f)
{
	if (!S_ISREG(f->st.st_mode)) {
		return S_ISDIR(f->st.st_mode) ? EISDIR : EINVAL;
	}
	f->fd = open(f->path.typed, O_RDONLY | OPEN_FLAGS);
	if (f->fd < 0 || fstat(f->fd, &f->st) != 0) {
		return error_or_change();
	}
	if (f->st.st_dev != f->path.device) {
		return MOUNT_PATH_FOREIGN;
	}
	return S_ISREG(f->st.st_mode) ? check_access(f->path.typed, W_OK)
				      : EAGAIN;
}

static int read_content(struct update_file *f)
{
	struct buffer *content = &f->content;
	ssize_t got;

	do {
		size_t wanted = LIMIT_WRITE_BYTES + 1 - content->size;

		got = read(f->fd, buffer_reserve(content, wanted), wanted);
		if (got < 0) {
			return error_or_change();
		}
		buffer_grow(content, (size_t)got);
	} while (got > 0 && content->size >= WHOLE_READ_BYTES &&
		 content->size <= LIMIT_WRITE_BYTES);
	return 0;
}

/* The name may have been looked up in an old state, so it is checked after the
 * barrier of the version. Content that is newer than the version does no harm,
 * because the store then fails. */
static int read_existing(struct update_file *f)
{
	uint64_t version_after = 0;
	struct stat now;
	int error = get_version(f->fd, &f->version);

	if (error != 0 || stat(f->path.typed, &now) != 0) {
		return error != 0 ? error : error_or_change();
	}
	if (!is_same(&now, &f->st)) {
		return EAGAIN;
	}
	if (f->version == f->refused_version) {
		return ESTALE;
	}
	error = read_content(f);
	if (error == 0 && f->content.size >= WHOLE_READ_BYTES) {
		error = get_version(f->fd, &version_after);
		if (error == 0 && version_after != f->version) {
			return EAGAIN;
		}
	}
	return error == 0 && f->content.size > LIMIT_WRITE_BYTES ? EFBIG
								 : error;
}

static int replace(struct update_file *f, struct bytes content)
{
	int fd = open(f->path.typed, O_WRONLY | OPEN_FLAGS);
	struct stat st;
	int rc;

	if (fd < 0 || fstat(fd, &st) != 0) {
		rc = -error_or_change();
	} else if (!is_same(&st, &f->st)) {
		rc = -EAGAIN;
	} else {
		rc = draft_replace(fd, f->version, content);
		f->is_in_doubt = draft_is_in_doubt(rc);
	}
	descriptors_close_one(&fd);
	f->refused_version = rc == -ECANCELED ? f->version : 0;
	return rc == -ECANCELED || rc == -ESTALE ? EAGAIN : -rc;
}

/* --- A file that is missing ----------------------------------------------- */

/* The links on the way may have changed, so the path is followed again. */
static int open_handle(struct update_file *f, int *handle)
{
	int error = mount_path_find(&f->path, f->path.typed);

	if (error == 0) {
		error = mount_path_open_directory(&f->path, handle);
	}
	return error == ESTALE || error == EINTR ? EAGAIN : error;
}

static int confirm_missing(struct update_file *f)
{
	struct stat st;
	int handle = -1;
	int error = open_handle(f, &handle);

	if (error == 0) {
		error = get_version(handle, &f->version);
		close(handle);
	}
	if (error != 0) {
		return error;
	}
	if (stat(f->path.typed, &st) == 0) {
		return EAGAIN;
	}
	if (errno != ENOENT) {
		return error_or_change();
	}
	if (f->path.skips_missing) {
		return ENOENT;
	}
	if (stat(f->path.directory, &st) != 0) {
		return errno == ENOENT ? ENOENT : error_or_change();
	}
	return check_access(f->path.directory, W_OK | X_OK);
}

static int create_in(struct update_file *f, struct draft_target *target,
		     struct bytes content)
{
	struct stat st;
	int rc;

	if (fstat(target->directory, &st) != 0) {
		return error_or_change();
	}
	if (st.st_dev != f->path.device) {
		return MOUNT_PATH_FOREIGN;
	}
	rc = draft_create(target, content);
	f->is_in_doubt = draft_is_in_doubt(rc);
	return rc == -EEXIST || rc == -ENOENT || rc == -ESTALE ? EAGAIN : -rc;
}

static int create(struct update_file *f, struct bytes content)
{
	struct draft_target target = {.name = f->path.name, .mode = 0666};
	int error = open_handle(f, &target.handle);

	if (error != 0) {
		return error;
	}
	target.directory =
		open(f->path.directory, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (target.directory < 0) {
		error = error_or_change();
	} else {
		error = create_in(f, &target, content);
		close(target.directory);
	}
	close(target.handle);
	return error;
}

/* --- Either --------------------------------------------------------------- */

int update_file_open(struct update_file *f)
{
	descriptors_close_one(&f->fd);
	restart_timer(f);
	if (stat(f->path.typed, &f->st) == 0) {
		return unless_expired(open_existing(f));
	}
	return errno == ENOENT ? 0 : unless_expired(error_or_change());
}

int update_file_read(struct update_file *f)
{
	buffer_reset(&f->content);
	restart_timer(f);
	return unless_expired(f->fd >= 0 ? read_existing(f)
					 : confirm_missing(f));
}

int update_file_store(struct update_file *f, struct bytes content)
{
	restart_timer(f);
	return unless_expired(f->fd >= 0 ? replace(f, content)
					 : create(f, content));
}
