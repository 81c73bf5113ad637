/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/scripts/supervise/keeper.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/os/descriptors.h"
#include "base/os/proc.h"
#include "base/os/process_title.h"
#include "fs/cli/error.h"
#include "fs/cli/scripts/supervise/pid_namespace.h"
#include "fs/cli/scripts/supervise/program.h"
#include "fs/cli/scripts/supervise/stopper.h"

enum {
	FIRST_FREE_FD = 10, /* shell scripts use the descriptors below it */
	MANAGER_MS = 100,   /* systemd has signaled a whole unit in this time */
	REAP_MAX = 4096,    /* processes between two looks at the clock */
};

struct keeper {
	struct supervision *shared;
	struct keeper_descriptors fds; /* -1: closed by the other side */
	struct supervision_waiter waiter;
	struct stopper stopper;
	pid_t command; /* 0: it has been reaped */
	pid_t group;   /* of the supervisor */
	timer_t alarm; /* it sends SIGCONT (supervisor.h, SV6) */
};

[[noreturn]] static void fail(const struct keeper *k)
{
	error_print("%s %s: cannot start the command: %s", k->shared->task.name,
		    k->shared->task.path, strerror(errno));
	_exit(EXIT_FAILURE);
}

/* --- Starting the command ------------------------------------------------- */

/* Return a socket in which the descriptor waits to be received, for ever. That keeps
 * the file open as the descriptor would. But a process that closes a descriptor of
 * the mount waits for the daemon, even when it is killed. */
static int wrap(int fd)
{
	int ends[2];

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0 ||
	    !supervision_send(ends[0], MESSAGE_START, fd)) {
		return -1;
	}
	close(ends[0]);
	close(fd);
	return ends[1];
}

/* The grace period is of no use to a command that cannot get SIGTERM. */
static void restore_signals(const struct supervision *shared)
{
	sigset_t mask = shared->inherited_mask;

	if (shared->inherited_ignores_sigchld) {
		(void)signal(SIGCHLD, SIG_IGN);
	}
	(void)signal(SIGTERM, SIG_DFL);
	sigdelset(&mask, SIGTERM);
	sigprocmask(SIG_SETMASK, &mask, nullptr);
}

[[noreturn]] static void wait_for_signal(void)
{
	process_title_set("raftfs-pause");
	closefrom(0);
	for (;;) {
		pause();
	}
}

[[noreturn]] static void run_command(const struct keeper *k, pid_t keeper)
{
	struct supervision *shared = k->shared;

	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (supervision_receive(k->fds.gate, nullptr) == MESSAGE_CLOSED ||
	    getppid() != keeper) {
		_exit(EXIT_FAILURE);
	}
	if ((shared->task.is_pid_1 && !pid_namespace_set_up()) ||
	    (k->fds.held >= 0 &&
	     fcntl(k->fds.held, F_DUPFD, FIRST_FREE_FD) < 0) ||
	    (shared->variable[0] != '\0' && putenv(shared->variable) != 0)) {
		fail(k);
	}
	restore_signals(shared);
	stopper_check_deadline(shared);
	if (shared->cause != CAUSE_NONE) {
		_exit(EXIT_FAILURE);
	}
	if (shared->task.argv == nullptr) {
		wait_for_signal();
	}
	_exit(program_execute(shared->task.name, shared->task.argv));
}

/* When one end of a pipe is closed for the last time, the kernel signals the owner of
 * the other end. Either end may be the first. */
static void kill_group_with_pipe(const int ends[2], pid_t group)
{
	for (int i = 0; i < 2; i++) {
		(void)fcntl(ends[i], F_SETSIG, SIGKILL);
		(void)fcntl(ends[i], F_SETOWN, -group);
		(void)fcntl(ends[i], F_SETFL, O_ASYNC);
	}
}

static void start_command(struct keeper *k)
{
	bool is_pid_1 = k->shared->task.is_pid_1;
	pid_t keeper = is_pid_1 ? 0 : getpid(); /* as the command sees it */

	stopper_prepare(k->shared, k->fds.held);
	if ((k->fds.held >= 0 && (k->fds.held = wrap(k->fds.held)) < 0) ||
	    (is_pid_1 && unshare(CLONE_NEWPID) != 0) ||
	    (k->command = fork()) < 0) {
		fail(k);
	}
	if (k->command == 0) {
		run_command(k, keeper);
	}
	if (!k->shared->shares_group) {
		(void)setpgid(k->command, k->command);
		kill_group_with_pipe(k->fds.pipe, k->command);
	}
}

static bool is_kept(int fd, const void *context)
{
	const struct keeper *k = context;

	return fd == k->fds.supervisor || fd == k->fds.agent ||
	       fd == k->fds.held || fd == k->fds.pipe[0] ||
	       fd == k->fds.pipe[1] || fd == k->waiter.timer ||
	       fd == k->waiter.signals;
}

/* --- Passing signals on --------------------------------------------------- */

/* If the keeper gets the signal too, so does every process of the unit. */
static bool is_sent_to_all(const struct keeper *k, int number)
{
	const struct timespec patience = {.tv_nsec = MANAGER_MS * 1000000L};
	siginfo_t info;
	sigset_t set;

	sigemptyset(&set);
	sigaddset(&set, number);
	return sigtimedwait(&set, &info, &patience) == number &&
	       info.si_pid == k->shared->manager;
}

static bool has_arrived(const struct keeper *k, const struct keeper_signal *s)
{
	if (s->is_from_terminal) {
		return k->command == 0 || getpgid(k->command) == k->group;
	}
	return s->is_from_manager && is_sent_to_all(k, s->number);
}

/* A service stops its workers in its own order, so they get nothing here. A shell passes
 * no signal on, but it dies, and the stopper then deals with its children. */
static void pass_on(struct keeper *k, const struct keeper_signal *s)
{
	if (has_arrived(k, s)) {
		if (s->number == SIGTERM) {
			k->shared->manager_stop_ms = clock_ms();
		}
	} else if (k->command != 0 && kill(k->command, s->number) != 0) {
		k->shared->refused_signal = s->number;
		supervision_send(k->fds.supervisor, MESSAGE_LOOK, -1);
	}
}

static void hear_supervisor(struct keeper *k)
{
	struct keeper_signal s;

	if (recv(k->fds.supervisor, &s, sizeof s, 0) == sizeof s) {
		pass_on(k, &s);
	} else {
		stopper_begin(k->shared, CAUSE_SUPERVISOR_DIED);
		k->fds.supervisor = -1;
	}
}

/* --- Waiting for the end -------------------------------------------------- */

/* Return whether a child is left. A command that has exited too late may have
 * failed because of that, so the deadline is checked first. */
static bool reap(struct keeper *k)
{
	struct signalfd_siginfo info;
	pid_t pid = 1;
	int status;

	while (read(k->waiter.signals, &info, sizeof info) > 0) {
	}
	for (int i = 0; i < REAP_MAX && pid > 0; i++) {
		pid = waitpid(-1, &status, WNOHANG | __WALL);
		if (pid > 0 && pid == k->command) {
			k->command = 0;
			k->shared->status = status;
			stopper_check_deadline(k->shared);
			stopper_begin(k->shared, CAUSE_EXITED);
			supervision_send(k->fds.supervisor, MESSAGE_LOOK, -1);
		}
	}
	if (pid > 0) {
		(void)raise(SIGCHLD);
	}
	return pid >= 0;
}

/* This process wakes one grace period earlier and sets the alarm again. */
static void set_alarm(const struct keeper *k)
{
	struct itimerspec when = supervision_time(k->shared->deadline_ms);

	CHECK(timer_settime(k->alarm, TIMER_ABSTIME, &when, nullptr) == 0);
}

static void keep(struct keeper *k)
{
	int agent = k->fds.agent;

	while (reap(k)) {
		uint64_t next_ms = stopper_step(&k->stopper);
		unsigned ready;

		set_alarm(k);
		ready = supervision_wait(&k->waiter, k->fds.supervisor, agent,
					 next_ms);
		if (ready & SUPERVISION_FIRST) {
			hear_supervisor(k);
		}
		if (ready & SUPERVISION_SECOND) {
			stopper_begin(k->shared, CAUSE_REVOKED);
			agent = -1;
		}
	}
}

void keeper_run(struct supervision *shared,
		const struct keeper_descriptors *fds)
{
	struct keeper k = {.shared = shared,
			   .fds = *fds,
			   .stopper = {shared, .processes.root = proc_own_id()},
			   .group = getpgrp()};
	struct sigevent resume = {.sigev_notify = SIGEV_SIGNAL,
				  .sigev_signo = SIGCONT};
	sigset_t children;

	sigemptyset(&children);
	sigaddset(&children, SIGCHLD);
	if (prctl(PR_SET_CHILD_SUBREAPER, 1) != 0 ||
	    timer_create(CLOCK_BOOTTIME, &resume, &k.alarm) != 0 ||
	    !supervision_waiter_open(&k.waiter, &children)) {
		fail(&k);
	}
	set_alarm(&k);
	start_command(&k);
	(void)setsid();
	process_title_set("raftfs-keeper");
	descriptors_close_others(0, is_kept, &k);
	shared->keeper_in_proc = k.stopper.processes.root;
	supervision_send(fds->supervisor, MESSAGE_READY, -1);
	keep(&k);
	shared->is_over = true;
	supervision_send(fds->agent, MESSAGE_ENDED, -1);
	_exit(EXIT_SUCCESS);
}
