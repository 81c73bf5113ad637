/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/scripts/supervise/supervisor.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/limits.h"
#include "base/os/descriptors.h"
#include "base/os/proc.h"
#include "fs/cli/error.h"
#include "fs/cli/scripts/exit_codes.h"
#include "fs/cli/scripts/supervise/agent.h"
#include "fs/cli/scripts/supervise/keeper.h"
#include "fs/cli/scripts/supervise/stopper.h"

enum { EXIT_SIGNAL = 128 };

struct child {
	pid_t pid;  /* 0: it does not exist, or has been reaped */
	int socket; /* or -1 */
	int status; /* of waitpid(2) */
};

struct supervisor {
	struct supervision *shared;
	struct supervision_waiter waiter;
	struct stopper stopper;
	struct pid_set strangers; /* descendants that are not the command's */
	struct child agent;
	struct child keeper;
	int fatal_signal; /* this process is to die of it; or 0 */
};

static int say(const struct supervisor *s, const char *text, const char *more,
	       int exit_code)
{
	error_print("%s %s: %s%s", s->shared->task.name, s->shared->task.path,
		    text, more);
	return exit_code;
}

static int fail(const struct supervisor *s)
{
	return say(s, "cannot start the command: ", strerror(errno),
		   EXIT_FAILURE);
}

/* --- Signals and children ------------------------------------------------- */

static bool is_ignored(int number)
{
	struct sigaction action;

	return sigaction(number, nullptr, &action) == 0 &&
	       action.sa_handler == SIG_IGN;
}

/* When a terminal hangs up, only the leader of its session gets SIGHUP. */
static bool is_from_terminal(const struct signalfd_siginfo *info)
{
	int number = (int)info->ssi_signo;

	return info->ssi_code == SI_KERNEL &&
	       (number == SIGINT || number == SIGQUIT || number == SIGWINCH ||
		(number == SIGHUP && getsid(0) != getpid()));
}

static void take_signal(struct supervisor *s,
			const struct signalfd_siginfo *info)
{
	pid_t manager = s->shared->manager;
	struct keeper_signal message = {};

	message.number = (int)info->ssi_signo;
	message.is_from_manager =
		manager != 0 && (pid_t)info->ssi_pid == manager;
	message.is_from_terminal = is_from_terminal(info);
	if (s->shared->has_started) {
		(void)send(s->keeper.socket, &message, sizeof message,
			   MSG_DONTWAIT | MSG_NOSIGNAL);
	} else if (s->fatal_signal == 0 && !is_ignored(message.number) &&
		   message.number != SIGWINCH && message.number != SIGURG) {
		s->fatal_signal = message.number;
	}
}

/* As the first process of a container, this one also reaps the orphans of others. */
static void reap(struct supervisor *s)
{
	int status;
	pid_t pid;

	while ((pid = waitpid(-1, &status, WNOHANG | __WALL)) > 0) {
		struct child *child = pid == s->agent.pid    ? &s->agent
				      : pid == s->keeper.pid ? &s->keeper
							     : nullptr;

		pid_set_remove(&s->strangers, pid);
		if (child != nullptr) {
			child->pid = 0;
			child->status = status;
		}
	}
}

/* As supervision_wait(), but signals and children are dealt with. The SIGPIPE of this
 * process's own message is not for the command. */
static unsigned await(struct supervisor *s, int first, int second,
		      uint64_t until_ms)
{
	unsigned ready = supervision_wait(&s->waiter, first, second, until_ms);
	struct signalfd_siginfo info;

	while (read(s->waiter.signals, &info, sizeof info) > 0) {
		if (info.ssi_signo != SIGCHLD &&
		    (pid_t)info.ssi_pid != s->shared->supervisor) {
			take_signal(s, &info);
		}
	}
	reap(s);
	return ready;
}

static void await_exit(struct supervisor *s, const struct child *child,
		       uint64_t patience_ms)
{
	uint64_t until_ms = clock_ms() + patience_ms;

	while (child->pid != 0 && clock_ms() < until_ms) {
		(void)await(s, -1, -1, until_ms);
	}
}

/* In the child, pid is 0 and the socket is the other end. False: errno says why. */
static bool fork_child(struct supervisor *s, struct child *child)
{
	int ends[2];
	pid_t pid;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0 ||
	    (pid = fork()) < 0) {
		return false;
	}
	*child = (struct child){.pid = pid, .socket = ends[pid == 0]};
	close(ends[pid != 0]);
	if (pid == 0) {
		supervision_waiter_close(&s->waiter);
	}
	return true;
}

/* --- Before the command starts -------------------------------------------- */

enum { GOES_ON = -1 }; /* in place of an exit code */

/* The child has closed its socket. Unless it was killed, it has printed why. */
static int explain_exit(struct supervisor *s, const struct child *child)
{
	if (child == &s->agent && s->shared->agent_code >= 0) {
		return s->shared->agent_code;
	}
	await_exit(s, child, STOPPER_PATIENCE_MS);
	if (child->pid == 0 && WIFEXITED(child->status)) {
		return EXIT_FAILURE;
	}
	if (s->fatal_signal == 0 && WTERMSIG(child->status) == SIGTERM) {
		s->fatal_signal = SIGTERM;
	}
	return s->fatal_signal != 0
		       ? EXIT_FAILURE
		       : say(s, "a process of raftfsctl was killed",
			     "; the command was not started", EXIT_FAILURE);
}

/* Wait for MESSAGE_START or MESSAGE_READY. Return GOES_ON or the exit code. */
static int await_child(struct supervisor *s, const struct child *child, int *fd)
{
	for (;;) {
		uint64_t limit_ms = s->shared->limit_ms;
		bool is_ready = await(s, child->socket, -1,
				      limit_ms != 0 ? limit_ms : AGENT_NEVER);
		enum supervision_message message;

		if (s->fatal_signal != 0) {
			return EXIT_FAILURE;
		}
		if (!is_ready && limit_ms != 0 &&
		    clock_ms() >= s->shared->limit_ms) {
			return say(s, "the daemon does not answer",
				   "; the command was not started",
				   EXIT_NO_QUORUM);
		}
		message = is_ready ? supervision_receive(child->socket, fd)
				   : MESSAGE_LOOK;
		if (message == MESSAGE_ASK) {
			supervision_send(child->socket, MESSAGE_ANSWER, -1);
		} else if (message == MESSAGE_CLOSED) {
			return explain_exit(s, child);
		} else if (message != MESSAGE_LOOK) {
			return GOES_ON;
		}
	}
}

/* The command waits at the gate until it can get the signals of the terminal, and
 * until this process has seen every signal that came before. */
static int start_command(struct supervisor *s, int held)
{
	struct keeper_descriptors fds = {.agent = s->agent.socket,
					 .held = held};
	int exit_code;
	int gate[2];

	stopper_prepare(s->shared, held);
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, gate) != 0 ||
	    pipe2(fds.pipe, O_CLOEXEC) != 0 || !fork_child(s, &s->keeper)) {
		return fail(s);
	}
	close(gate[s->keeper.pid != 0]);
	if (s->keeper.pid == 0) {
		fds.supervisor = s->keeper.socket;
		fds.gate = gate[1];
		keeper_run(s->shared, &fds);
	}
	descriptors_close_one(&held);
	exit_code = await_child(s, &s->keeper, nullptr);
	if (exit_code == GOES_ON) {
		s->shared->has_started = true;
		supervision_send(gate[0], MESSAGE_START, -1);
	}
	close(gate[0]);
	return exit_code;
}

static void cancel(struct supervisor *s)
{
	supervision_send(s->agent.socket, MESSAGE_ENDED, -1);
	if (s->agent.pid != 0) {
		(void)kill(s->agent.pid, SIGTERM);
		(void)kill(s->agent.pid, SIGCONT);
	}
	await_exit(s, &s->agent, STOPPER_PATIENCE_MS);
}

/* --- While the command runs ----------------------------------------------- */

/* The processes of the command have become children of this one. If none is found,
 * none exists, because a zombie stays until this process reaps it. */
static void replace_keeper(struct supervisor *s)
{
	struct descendants *processes = &s->stopper.processes;
	struct pid_set left;

	stopper_begin(s->shared, CAUSE_KEEPER_DIED);
	if (s->agent.pid != 0) {
		pid_set_add(&s->strangers, s->shared->agent_in_proc);
	}
	*processes = (struct descendants){.root = proc_own_id(),
					  .spared = s->strangers};
	descendants_list(processes, &left);
	if (left.count == 0) {
		s->shared->is_over = true;
	}
	pid_set_deinit(&left);
}

/* A process that may not be killed still ends with its container or unit. So this one
 * exits by the deadline then. */
static bool has_lost_patience(const struct supervisor *s)
{
	uint64_t now_ms = clock_ms();

	return (s->stopper.immune != 0 && now_ms >= s->shared->deadline_ms) ||
	       (s->stopper.killed_ms != 0 &&
		now_ms >= s->stopper.killed_ms + STOPPER_PATIENCE_MS);
}

static void report_refused_signal(const struct supervisor *s)
{
	int number = atomic_exchange(&s->shared->refused_signal, 0);

	if (number != 0) {
		error_print("%s %s: not permitted to pass signal %d on, so the "
			    "command goes on running; if it changes its user, "
			    "raftfsctl needs CAP_KILL",
			    s->shared->task.name, s->shared->task.path, number);
	}
}

static void watch_command(struct supervisor *s)
{
	int keeper = s->keeper.socket;
	int agent = s->agent.socket;

	s->stopper.processes.root = s->shared->keeper_in_proc;
	for (;;) {
		unsigned ready;

		if (s->keeper.pid == 0 && !s->shared->is_over) {
			replace_keeper(s);
		}
		report_refused_signal(s);
		if (s->shared->is_over || has_lost_patience(s)) {
			return;
		}
		ready = await(s, keeper, agent, stopper_step(&s->stopper));
		/* A dying keeper closes its socket before its children move here. The
		 * only SIGTERM would miss them now, so it waits for replace_keeper(). */
		if ((ready & SUPERVISION_FIRST) &&
		    supervision_receive(keeper, nullptr) == MESSAGE_CLOSED) {
			keeper = -1;
		}
		if (ready & SUPERVISION_SECOND) {
			stopper_begin(s->shared, CAUSE_REVOKED);
			agent = -1;
		}
	}
}

/* --- The result ----------------------------------------------------------- */

static const char *reason_of(const struct supervision *shared)
{
	if (shared->cause == CAUSE_DEADLINE) {
		return "no leader has confirmed the lock in time";
	}
	return shared->cause == CAUSE_REVOKED && shared->reason[0] != '\0'
		       ? shared->reason
		       : "a process of raftfsctl was killed";
}

/* Callers tell these signals from an exit code: a shell leaves its loop after SIGINT,
 * and systemd counts all four as success. */
static int code_of_status(struct supervisor *s, int status)
{
	int number = WTERMSIG(status);

	if (WIFEXITED(status)) {
		return WEXITSTATUS(status);
	}
	if (number == SIGHUP || number == SIGINT || number == SIGPIPE ||
	    number == SIGTERM) {
		s->fatal_signal = number;
	}
	return EXIT_SIGNAL + number;
}

static int report(struct supervisor *s)
{
	const struct supervision *shared = s->shared;
	bool has_exited = shared->cause == CAUSE_EXITED;
	int exit_code =
		has_exited ? code_of_status(s, shared->status) : EXIT_LOCK_LOST;

	if (!shared->is_over && s->stopper.immune != 0) {
		bool is_held = has_exited && clock_ms() < shared->deadline_ms;

		error_print(
			"%s %s: %s, but process %d may not be killed; %s",
			shared->task.name, shared->task.path,
			has_exited ? "the command has exited"
				   : reason_of(shared),
			(int)s->stopper.immune,
			is_held ? "nothing is released until it exits"
				: "unless it ends with its container or unit, "
				  "it can run beside the next instance");
	} else if (!has_exited) {
		say(s, reason_of(shared), "; the command was stopped", 0);
	} else if (shared->has_leftovers && s->fatal_signal == 0) {
		say(s, "the command has left processes behind",
		    "; they were stopped", 0);
	}
	return exit_code;
}

/* After a normal end, the caller's next command must find everything released. */
static int finish(struct supervisor *s)
{
	if (s->shared->is_over) {
		supervision_send(s->agent.socket, MESSAGE_ENDED, -1);
		await_exit(s, &s->agent,
			   s->shared->cause == CAUSE_EXITED
				   ? LIMIT_TIMEOUT_MS
				   : STOPPER_PATIENCE_MS);
		await_exit(s, &s->keeper, STOPPER_PATIENCE_MS);
	}
	return report(s);
}

/* It returns in the first process of a container, which no such signal can kill. */
static int die_of(int number)
{
	sigset_t set;

	(void)setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
	(void)signal(number, SIG_DFL);
	sigemptyset(&set);
	sigaddset(&set, number);
	(void)raise(number);
	sigprocmask(SIG_UNBLOCK, &set, nullptr);
	return EXIT_SIGNAL + number;
}

/* --- Beginning ------------------------------------------------------------ */

static bool has_terminal(void)
{
	int fd = open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC);

	if (fd < 0) {
		return errno != ENXIO && (tcgetpgrp(STDIN_FILENO) >= 0 ||
					  tcgetpgrp(STDERR_FILENO) >= 0);
	}
	close(fd);
	return true;
}

static pid_t find_manager(void)
{
	const char *main_pid = getenv("SYSTEMD_EXEC_PID");

	return main_pid != nullptr && atoi(main_pid) == getpid() ? getppid()
								 : 0;
}

/* The signals of job control keep their effect on this process. */
static bool catch_signals(struct supervisor *s)
{
	sigset_t caught;

	sigfillset(&caught);
	sigdelset(&caught, SIGTSTP);
	sigdelset(&caught, SIGTTIN);
	sigdelset(&caught, SIGTTOU);
	sigdelset(&caught, SIGCONT);
	sigprocmask(SIG_BLOCK, &caught, &s->shared->inherited_mask);
	s->shared->inherited_ignores_sigchld = is_ignored(SIGCHLD);
	(void)signal(SIGCHLD, SIG_DFL);
	return supervision_waiter_open(&s->waiter, &caught);
}

/* A shell may have started children before it executed this program. */
static void list_strangers(struct supervisor *s)
{
	siginfo_t info;

	if (waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) == 0) {
		descendants_list(&(struct descendants){.root = proc_own_id()},
				 &s->strangers);
	}
}

static int supervise(struct supervisor *s)
{
	int held = -1;
	int exit_code;

	if (proc_own_id() == 0) {
		return say(
			s, "/proc is not mounted",
			"; it is needed to find the processes of the command",
			EXIT_FAILURE);
	}
	list_strangers(s);
	if (!catch_signals(s) || prctl(PR_SET_CHILD_SUBREAPER, 1) != 0 ||
	    !fork_child(s, &s->agent)) {
		return fail(s);
	}
	if (s->agent.pid == 0) {
		agent_run(s->shared, s->agent.socket);
	}
	exit_code = await_child(s, &s->agent, &held);
	if (exit_code == GOES_ON) {
		exit_code = start_command(s, held);
	}
	if (exit_code != GOES_ON) {
		cancel(s);
		return exit_code;
	}
	watch_command(s);
	return finish(s);
}

int supervisor_run(const struct supervisor_task *task)
{
	struct supervisor s = {.agent.socket = -1, .keeper.socket = -1};
	int exit_code;

	for (int fd = 0; fd <= STDERR_FILENO; fd++) {
		if (fcntl(fd, F_GETFD) < 0) {
			supervision_plug(fd);
		}
	}
	s.shared = mmap(nullptr, sizeof *s.shared, PROT_READ | PROT_WRITE,
			MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (s.shared == MAP_FAILED) {
		error_print("%s: %s", task->name, strerror(errno));
		return EXIT_FAILURE;
	}
	*s.shared = (struct supervision){.task = *task,
					 .supervisor = getpid(),
					 .manager = find_manager(),
					 .shares_group = has_terminal(),
					 .agent_code = -1,
					 .limit_ms = task->limit_ms};
	s.stopper.shared = s.shared;
	exit_code = supervise(&s);
	pid_set_deinit(&s.strangers);
	return s.fatal_signal != 0 ? die_of(s.fatal_signal) : exit_code;
}
