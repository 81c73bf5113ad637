/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/scripts/supervise/agent.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/os/descriptors.h"
#include "base/os/proc.h"
#include "fs/cli/error.h"
#include "fs/cli/scripts/supervise/descendants.h"
#include "fs/cli/scripts/supervise/program.h"
#include "fs/cli/scripts/supervise/supervision.h"

/* A supervisor that does not answer in this time is taken to be stopped. */
enum { ANSWER_MS = 1000 };

struct agent {
	struct supervision *shared;
	int socket; /* to the supervisor, and later to the keeper too */
	struct supervision_waiter waiter;
	bool awaits_answer;
	enum agent_news news;
};

static sigset_t only(int number)
{
	sigset_t set;

	sigemptyset(&set);
	sigaddset(&set, number);
	return set;
}

/* The supervisor ends a waiting agent with SIGTERM, and Ctrl-Z stops both. */
static void set_waiting(bool is_waiting)
{
	sigset_t set = only(SIGTERM);

	sigaddset(&set, SIGTSTP);
	pthread_sigmask(is_waiting ? SIG_UNBLOCK : SIG_BLOCK, &set, nullptr);
	if (!is_waiting) {
		(void)setsid();
	}
}

/* `raftfsctl locks` shows the agent's process ID, so a user may send SIGTERM here. */
static void pass_signals_on(const struct agent *a)
{
	pid_t supervisor = a->shared->supervisor;
	struct signalfd_siginfo info;

	while (read(a->waiter.signals, &info, sizeof info) > 0) {
		pid_t sender = (pid_t)info.ssi_pid;

		if (getppid() == supervisor && sender != supervisor &&
		    (sender == 0 || sender != a->shared->manager)) {
			(void)kill(supervisor, SIGTERM);
		}
	}
}

static void receive(struct agent *a)
{
	enum supervision_message message =
		supervision_receive(a->socket, nullptr);

	a->awaits_answer = false;
	if (message == MESSAGE_CLOSED && a->shared->has_started) {
		a->news = AGENT_ABANDONED;
	} else if (message != MESSAGE_ANSWER) {
		a->news = AGENT_ENDED;
	}
}

static void listen_until(struct agent *a, uint64_t until_ms)
{
	if (supervision_wait(&a->waiter, a->socket, -1, until_ms) != 0) {
		receive(a);
	}
	pass_signals_on(a);
}

void agent_limit(struct agent *a, uint64_t limit_ms)
{
	if (limit_ms > a->shared->limit_ms) {
		a->shared->limit_ms = limit_ms;
	}
}

bool agent_commit(struct agent *a)
{
	uint64_t until_ms = clock_ms() + ANSWER_MS;

	set_waiting(false);
	supervision_send(a->socket, MESSAGE_ASK, -1);
	a->awaits_answer = true;
	do {
		listen_until(a, until_ms);
	} while (a->awaits_answer && clock_ms() < until_ms);
	return !a->awaits_answer && a->news == AGENT_RUNNING;
}

void agent_retreat(struct agent *a)
{
	set_waiting(true);
	if (a->awaits_answer) {
		receive(a);
	}
	if (a->news != AGENT_RUNNING) {
		_exit(EXIT_FAILURE);
	}
}

void agent_start(struct agent *a, int fd, const char *variable,
		 uint64_t deadline_ms)
{
	struct supervision *shared = a->shared;

	set_waiting(false);
	snprintf(shared->variable, sizeof shared->variable, "%s",
		 variable != nullptr ? variable : "");
	shared->deadline_ms = deadline_ms;
	if (supervision_send(a->socket, MESSAGE_START, fd)) {
		return;
	}
	if (errno != EPIPE && errno != ECONNRESET) {
		error_print("%s %s: cannot start the command: %s",
			    shared->task.name, shared->task.path,
			    strerror(errno));
		shared->agent_code = EXIT_FAILURE;
		(void)shutdown(a->socket, SHUT_WR);
	}
	a->news = AGENT_ENDED;
}

struct kept {
	const struct agent *agent;
	int fd;
};

static bool is_kept(int fd, const void *context)
{
	const struct kept *kept = context;
	const struct agent *a = kept->agent;

	return fd == kept->fd || fd == a->socket || fd == a->waiter.timer ||
	       fd == a->waiter.signals;
}

void agent_close_others(const struct agent *a, int fd)
{
	descriptors_close_others(0, is_kept, &(struct kept){a, fd});
}

void agent_extend(struct agent *a, uint64_t deadline_ms)
{
	if (deadline_ms > a->shared->deadline_ms) {
		a->shared->deadline_ms = deadline_ms;
	}
}

void agent_revoke(struct agent *a, const char *reason)
{
	if (a->shared->reason[0] == '\0') {
		snprintf(a->shared->reason, sizeof a->shared->reason, "%s",
			 reason);
	}
	(void)shutdown(a->socket, SHUT_WR);
}

enum agent_news agent_wait(struct agent *a, uint64_t until_ms)
{
	while (a->news == AGENT_RUNNING) {
		listen_until(a, until_ms);
		if (clock_ms() >= until_ms) {
			break;
		}
	}
	return a->news;
}

static int serve(struct agent *a)
{
	const struct supervisor_task *task = &a->shared->task;
	sigset_t term = only(SIGTERM);
	int exit_code = 0;

	if (!supervision_waiter_open(&a->waiter, &term)) {
		error_print("%s %s: %s", task->name, task->path,
			    strerror(errno));
		return EXIT_FAILURE;
	}
	if (task->argv != nullptr) {
		exit_code = program_check(task->name, task->argv[0]);
	}
	supervision_plug(STDIN_FILENO);
	supervision_plug(STDOUT_FILENO);
	return exit_code != 0 ? exit_code : task->serve(a, task->context);
}

void agent_run(struct supervision *shared, int socket)
{
	struct agent a = {.shared = shared, .socket = socket};
	int exit_code = EXIT_FAILURE;

	shared->agent_in_proc = proc_own_id();
	(void)prctl(PR_SET_NAME, "raftfs-agent");
	(void)signal(SIGTERM, SIG_DFL);
	(void)prctl(PR_SET_PDEATHSIG, SIGTERM);
	set_waiting(true);
	if (getppid() == shared->supervisor) {
		exit_code = serve(&a);
	}
	if (shared->agent_code < 0) {
		shared->agent_code = exit_code;
	}
	/* Exiting closes the descriptors of the mount first, which may hang. */
	(void)shutdown(socket, SHUT_WR);
	_exit(exit_code);
}
