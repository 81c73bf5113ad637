/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/daemonize.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/limits.h"
#include "base/log.h"
#include "base/os/descriptors.h"
#include "base/os/proc.h"
#include "fs/daemon/print.h"

/* The report is READY or FAILED, followed by a line without a newline. Before
 * it, the child may send PROGRESS and a struct progress any number of times. */
enum { READY = 'R', FAILED = 'F', PROGRESS = 'P', LINE_BYTES = 4096 };

static int data_directory = -1; /* for on_abort() */

/* --- What the process inherits -------------------------------------------- */

enum { FIRST_FD = STDERR_FILENO + 1 };

/* Return the last descriptor that a service manager has passed, or -1. Its
 * descriptors are the first ones after stderr. */
static int last_passed_fd(void)
{
	const char *pid = getenv("LISTEN_PID");
	const char *count = getenv("LISTEN_FDS");

	return pid != nullptr && count != nullptr && atoi(pid) == getpid()
		       ? FIRST_FD + atoi(count) - 1
		       : -1;
}

/* Return N of "/proc/PID/fd/N", which /dev/fd/N refers to. -1: another path. */
static int number_in(const char *file)
{
	struct proc_path own = proc_path(getpid(), "fd/");
	size_t size = strlen(own.text);

	return file != nullptr && strncmp(file, own.text, size) == 0 &&
			       isdigit((unsigned char)file[size])
		       ? (int)strtol(file + size, nullptr, 10)
		       : -1;
}

struct wanted {
	const struct reexec *reexec;
	int last;
	int file;
};

static bool is_wanted(int fd, const void *context)
{
	const struct wanted *w = context;

	return fd <= w->last || fd == w->file ||
	       reexec_has_descriptor(w->reexec, fd);
}

void daemonize_drop_inherited(const struct reexec *r, const char *file)
{
	struct wanted wanted = {r, last_passed_fd(), number_in(file)};
	sigset_t none;

	(void)descriptors_occupy_standard(O_RDWR);
	descriptors_close_others(FIRST_FD, is_wanted, &wanted);
	if (r->cause == REEXEC_FIRST) {
		sigemptyset(&none);
		(void)sigprocmask(SIG_SETMASK, &none, nullptr);
	}
	/* If SIGCHLD stayed ignored, waitpid() would find no child. */
	(void)signal(SIGCHLD, SIG_DFL);
}

/* --- The parent and its child --------------------------------------------- */

static void report_to_parent(struct daemonize *d, char letter, const char *line)
{
	char message[LINE_BYTES];
	size_t size;

	snprintf(message, sizeof message, "%c%s", letter, line);
	size = strlen(message);
	if (write(d->pipe, message, size) < 0) {
		log_debug("the parent no longer waits: %s", strerror(errno));
	}
	close(d->pipe);
}

void daemonize_progress(struct daemonize *d, struct progress p)
{
	struct pollfd writable = {.fd = d->pipe, .events = POLLOUT};
	char report[1 + sizeof p] = {PROGRESS};

	memcpy(report + 1, &p, sizeof p);
	if (d->has_reported) {
		return;
	}
	if (!d->in_background) {
		progress_bar_draw(&d->bar, p);
		if (d->bar.is_complete) { /* the log continues below it */
			progress_bar_end(&d->bar);
		}
	} else if (poll(&writable, 1, 0) > 0 && writable.revents == POLLOUT &&
		   write(d->pipe, report, sizeof report) < 0) {
		log_debug("the parent no longer waits: %s", strerror(errno));
	}
}

/* In the parent: draw the progress bar until the first letter of the report
 * arrives. False: the child has exited without a report. */
static bool show_progress(int from, char *letter)
{
	struct progress_bar bar = {};
	struct progress p;
	ssize_t count;

	while ((count = TEMP_FAILURE_RETRY(read(from, letter, 1))) == 1 &&
	       *letter == PROGRESS && read(from, &p, sizeof p) == sizeof p) {
		progress_bar_draw(&bar, p);
	}
	progress_bar_end(&bar);
	return count == 1;
}

/* In the parent: wait for the report, print it and return the exit code. */
static int wait_for_child(int from)
{
	char message[LINE_BYTES];
	size_t used = show_progress(from, message) ? 1 : 0;
	ssize_t count;

	do {
		count = read(from, message + used, sizeof message - 1 - used);
		if (count > 0) {
			used += (size_t)count;
		}
	} while (count > 0 || (count < 0 && errno == EINTR));
	message[used] = '\0';
	if (used == 0) {
		fprintf(stderr, "raftfs: the daemon exited before it served\n");
		return 1;
	}
	if (used > 1) {
		print_line(stderr, "raftfs: %s", message + 1);
	}
	return message[0] == READY ? 0 : 1;
}

/* After the report, nothing more is written to the caller's stderr. */
static void leave_stderr(struct daemonize *d)
{
	int null = d->has_log ? -1 : open("/dev/null", O_RDWR | O_CLOEXEC);

	if (null >= 0) {
		dup2(null, STDERR_FILENO);
		close(null);
	}
}

static void leave_terminal(void)
{
	int null = open("/dev/null", O_RDWR | O_CLOEXEC);

	setsid();
	if (chdir("/") != 0) {
		log_warn("cannot leave the working directory: %s",
			 strerror(errno));
	}
	umask(077);
	if (null >= 0) {
		dup2(null, STDIN_FILENO);
		dup2(null, STDOUT_FILENO);
		if (null > STDERR_FILENO) {
			close(null);
		}
	}
	/* This socket belongs to the caller's service. */
	(void)unsetenv("NOTIFY_SOCKET");
}

bool daemonize_begin(struct daemonize *d, int *exit_code)
{
	int ends[2];
	pid_t child;

	if (pipe2(ends, O_CLOEXEC) != 0 || (child = fork()) < 0) {
		fprintf(stderr, "raftfs: cannot go to the background: %s\n",
			strerror(errno));
		*exit_code = 1;
		return true;
	}
	if (child > 0) {
		close(ends[1]);
		*exit_code = wait_for_child(ends[0]);
		close(ends[0]);
		return true;
	}
	close(ends[0]);
	*d = (struct daemonize){.pipe = ends[1], .in_background = true};
	leave_terminal();
	return false;
}

void daemonize_delegate(struct daemonize *d)
{
	if (d->in_background) {
		close(d->pipe);
		leave_stderr(d);
	}
}

void daemonize_start_log(const struct daemonize *d)
{
	if (d->in_background) {
		log_to_syslog();
	} else {
		log_start();
	}
}

void daemonize_as_successor(struct daemonize *d, bool in_background)
{
	*d = (struct daemonize){.in_background = in_background,
				.has_reported = true};
	daemonize_start_log(d);
}

/* A library that cannot write may abort without mentioning the disk, as a
 * background thread of RocksDB does. So this handler reports a full disk. */
static void on_abort(int)
{
	static const char line[] =
		"raftfs: aborted while the data disk was full or nearly so\n";
	struct statfs st;

	if (fstatfs(data_directory, &st) == 0 &&
	    (uint64_t)st.f_bavail * (uint64_t)st.f_bsize <
		    4ULL * LIMIT_SEGMENT_BYTES &&
	    write(STDERR_FILENO, line, sizeof line - 1) < 0) {
		/* Nothing can be done about it; the process exits. */
	}
}

void daemonize_open_log(struct daemonize *d, int directory)
{
	/* abort() terminates the process when the handler returns. */
	struct sigaction action = {.sa_handler = on_abort};

	data_directory = directory;
	sigaction(SIGABRT, &action, nullptr);
	if (!d->in_background) {
		return;
	}
	d->has_log = log_to_file(directory, DAEMONIZE_LOG) == 0;
	if (!d->has_log) {
		log_error("no log file " DAEMONIZE_LOG
			  " in the data directory: %s",
			  strerror(errno));
	}
}

bool daemonize_remove_log(const struct daemonize *d, int directory)
{
	if (d->in_background && d->has_reported) {
		return false;
	}
	return !d->has_log || unlinkat(directory, DAEMONIZE_LOG, 0) == 0;
}

void daemonize_ready(struct daemonize *d, const char *remark)
{
	if (!atomic_exchange(&d->has_reported, true) && d->in_background) {
		report_to_parent(d, READY, remark != nullptr ? remark : "");
		leave_stderr(d);
	}
	if (remark != nullptr) {
		log_info("serving, but %s", remark);
	}
}

void daemonize_failed(struct daemonize *d, const char *line)
{
	if (!d->in_background) {
		print_line(stderr, "raftfs: %s", line);
		return;
	}
	if (!d->has_reported) {
		report_to_parent(d, FAILED, line);
		leave_stderr(d);
	}
	d->has_reported = true;
	log_error("%s", line);
}

/* Without a log file, the line is on the caller's stderr already. */
void daemonize_dying(struct daemonize *d, const char *line)
{
	if (!atomic_exchange(&d->has_reported, true) && d->in_background) {
		report_to_parent(d, FAILED, d->has_log ? line : "");
	}
}
