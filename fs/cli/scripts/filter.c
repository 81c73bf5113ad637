/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/scripts/filter.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/limits.h"
#include "base/os/descriptors.h"
#include "base/os/proc.h"
#include "fs/cli/error.h"
#include "fs/cli/scripts/supervise/descendants.h"
#include "fs/cli/scripts/supervise/program.h"

enum { GRACE_MS = 2000, READ_BYTES = 65536, EXIT_SIGNAL_BASE = 128 };

/* A descriptor that is not open is -1. */
struct child {
	const struct filter *filter;
	sigset_t mask; /* of the caller */
	int signals;   /* a signalfd(2) */
	int input;
	int output[2]; /* a pipe */
	pid_t pid;     /* 0: it has been reaped */
	int status;
};

void filter_ending_signals(sigset_t *set)
{
	static const int numbers[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM};
	struct sigaction action;

	sigemptyset(set);
	for (size_t i = 0; i < COUNT_OF(numbers); i++) {
		if (sigaction(numbers[i], nullptr, &action) == 0 &&
		    action.sa_handler != SIG_IGN) {
			sigaddset(set, numbers[i]);
		}
	}
}

/* --- Starting; these return 0 or an errno --------------------------------- */

static int open_input(struct child *c, struct bytes input)
{
	c->input = memfd_create("raftfs-update", MFD_CLOEXEC);
	return c->input >= 0 && descriptors_write(c->input, input, 0) ? 0
								      : errno;
}

[[noreturn]] static void execute(const struct child *c, pid_t parent)
{
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (getppid() != parent || dup2(c->input, STDIN_FILENO) < 0 ||
	    dup2(c->output[1], STDOUT_FILENO) < 0) {
		_exit(EXIT_FAILURE);
	}
	sigprocmask(SIG_SETMASK, &c->mask, nullptr);
	_exit(program_execute("update", c->filter->argv));
}

static int start(struct child *c, const sigset_t *signals, struct bytes input)
{
	pid_t parent = getpid();
	int error = open_input(c, input);

	if (error != 0) {
		return error;
	}
	c->signals = signalfd(-1, signals, SFD_CLOEXEC | SFD_NONBLOCK);
	if (c->signals < 0 || pipe2(c->output, O_CLOEXEC) != 0) {
		return errno;
	}
	c->pid = fork();
	if (c->pid == 0) {
		execute(c, parent);
	}
	if (c->pid < 0) {
		return errno;
	}
	descriptors_close_one(&c->output[1]);
	return 0;
}

/* --- Waiting -------------------------------------------------------------- */

/* The descendants come last, or a shell might go on to its next command. They are
 * listed first, because they get another parent. */
static void signal_all(const struct child *c, int number)
{
	CLEANUP(pid_set_deinit) struct pid_set below = {};

	if (c->pid == 0) {
		return;
	}
	if (proc_own_id() == getpid()) {
		descendants_list(&(struct descendants){.root = c->pid}, &below);
	}
	(void)kill(c->pid, number);
	for (size_t i = 0; i < below.count; i++) {
		(void)kill(below.at[i], number);
	}
}

static void reap(struct child *c, int flags)
{
	if (c->pid != 0 && waitpid(c->pid, &c->status, flags) == c->pid) {
		c->pid = 0;
	}
}

/* A signal from the terminal has reached the whole process group already. The signal
 * that is raised stays pending while it is blocked. */
static void stop(struct child *c, const struct signalfd_siginfo *cause)
{
	uint64_t end_ms = clock_ms() + GRACE_MS;

	if (cause->ssi_code != SI_KERNEL) {
		signal_all(c, (int)cause->ssi_signo);
	}
	for (reap(c, WNOHANG); c->pid != 0 && clock_ms() < end_ms;
	     reap(c, WNOHANG)) {
		(void)poll(nullptr, 0, 5);
	}
	signal_all(c, SIGKILL);
	(void)raise((int)cause->ssi_signo);
}

/* These three return 0 or an errno. EINTR: an ending signal has come. */
static int take_signal(struct child *c)
{
	struct signalfd_siginfo info;

	if (read(c->signals, &info, sizeof info) == sizeof info &&
	    info.ssi_signo != SIGCHLD) {
		stop(c, &info);
		return EINTR;
	}
	reap(c, WNOHANG);
	return 0;
}

static int take_output(struct child *c, struct buffer *output)
{
	ssize_t got = read(c->output[0], buffer_reserve(output, READ_BYTES),
			   READ_BYTES);

	if (got < 0) {
		return errno;
	}
	if (got == 0) {
		descriptors_close_one(&c->output[0]);
	}
	buffer_grow(output, (size_t)got);
	return output->size > LIMIT_WRITE_BYTES ? EFBIG : 0;
}

/* As with $(...), the output of a filter that succeeds ends when its last process
 * has closed the pipe. */
static int collect(struct child *c, struct buffer *output)
{
	int error = 0;

	while (error == 0 &&
	       (c->pid != 0 || (c->status == 0 && c->output[0] >= 0))) {
		struct pollfd wait[] = {{.fd = c->signals, .events = POLLIN},
					{.fd = c->output[0], .events = POLLIN}};

		if (poll(wait, COUNT_OF(wait), -1) < 0) {
			error = errno == EINTR ? 0 : errno;
		} else if (wait[0].revents != 0) {
			error = take_signal(c);
		} else {
			error = take_output(c, output);
		}
	}
	if (error != 0 && error != EINTR) {
		signal_all(c, SIGKILL);
	}
	return error;
}

static int report(const struct child *c, int error)
{
	const struct filter *f = c->filter;

	if (error == EFBIG) {
		error_print("update %s: %s writes more than 1 MiB, which is "
			    "the limit of one write; nothing has changed",
			    f->path, f->argv[0]);
	} else if (error != 0) {
		error_print("update %s: cannot run %s: %s", f->path, f->argv[0],
			    strerror(error));
	} else if (WIFSIGNALED(c->status)) {
		error_print("update %s: %s died of signal %d; nothing has "
			    "changed",
			    f->path, f->argv[0], WTERMSIG(c->status));
		return EXIT_SIGNAL_BASE + WTERMSIG(c->status);
	}
	return error != 0 ? EXIT_FAILURE : WEXITSTATUS(c->status);
}

int filter_run(struct filter *f, struct bytes input, struct buffer *output)
{
	struct child c = {
		.filter = f, .signals = -1, .input = -1, .output = {-1, -1}};
	sigset_t signals;
	int error;

	buffer_reset(output);
	(void)signal(SIGCHLD, SIG_DFL); /* else the status would be lost */
	filter_ending_signals(&signals);
	sigaddset(&signals, SIGCHLD);
	sigprocmask(SIG_BLOCK, &signals, &c.mask);
	error = start(&c, &signals, input);
	if (error == 0) {
		error = collect(&c, output);
	}
	f->has_ignored_input = error == 0 && input.size > 0 &&
			       lseek(c.input, 0, SEEK_CUR) == 0;
	descriptors_close_one(&c.signals);
	descriptors_close_one(&c.input);
	descriptors_close_one(&c.output[0]);
	descriptors_close_one(&c.output[1]);
	sigprocmask(SIG_SETMASK, &c.mask, nullptr);
	return report(&c, error);
}
