/* SPDX-License-Identifier: Apache-2.0 */
/* The command gets a process group of its own, because the shell does not pass a
 * signal on to its children. In the foreground of a terminal it stays in the group
 * of the watch, so that it can ask for a password and gets Ctrl-C and Ctrl-Z. */
#include "fs/cli/watch/watch_command.h"

#include <signal.h>
#include <spawn.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fs/cli/error.h"
#include "fs/tree/journal/reloads.h"

enum { EXIT_NOT_RUN = 127 }; /* as in a shell */

static bool is_in_foreground(void)
{
	return tcgetpgrp(STDIN_FILENO) == getpgrp() ||
	       tcgetpgrp(STDERR_FILENO) == getpgrp();
}

/* A signal that is ignored, as under nohup(1), stays ignored. */
static void add_signal(sigset_t *set, int number)
{
	struct sigaction action;

	if (sigaction(number, nullptr, &action) == 0 &&
	    action.sa_handler != SIG_IGN) {
		sigaddset(set, number);
	}
}

static void choose_signals(bool has_group, sigset_t *set)
{
	(void)signal(SIGCHLD, SIG_DFL);
	sigemptyset(set);
	sigaddset(set, SIGCHLD);
	add_signal(set, SIGTERM);
	if (has_group) {
		add_signal(set, SIGHUP);
		add_signal(set, SIGINT);
		add_signal(set, SIGQUIT);
	}
}

/* Return an errno. */
static int spawn(const char *command, bool has_group, const sigset_t *mask,
		 pid_t *pid)
{
	char *args[] = {"sh", "-c", (char *)command, nullptr};
	posix_spawnattr_t attr;
	int error;

	posix_spawnattr_init(&attr);
	posix_spawnattr_setsigmask(&attr, mask);
	posix_spawnattr_setflags(&attr, has_group
						? POSIX_SPAWN_SETSIGMASK |
							  POSIX_SPAWN_SETPGROUP
						: POSIX_SPAWN_SETSIGMASK);
	error = posix_spawn(pid, "/bin/sh", nullptr, &attr, args, environ);
	posix_spawnattr_destroy(&attr);
	return error;
}

/* As a subreaper, this process can also wait for the children of the shell. The
 * signal that it raises stays pending while it is blocked. */
static void stop_command(pid_t pid, bool has_group, int number)
{
	pid_t target = has_group ? -pid : pid;

	(void)prctl(PR_SET_CHILD_SUBREAPER, 1);
	(void)kill(target, number);
	(void)kill(target, SIGCONT);
	while (waitpid(has_group ? target : -1, nullptr, 0) > 0) {
	}
	(void)raise(number);
}

/* Return the status of waitpid(2), or 0 after a signal to this process. */
static int await(pid_t pid, bool has_group, const sigset_t *signals)
{
	int status = 0;

	while (waitpid(pid, &status, WNOHANG) == 0) {
		int number = sigwaitinfo(signals, nullptr);

		if (number > 0 && number != SIGCHLD) {
			stop_command(pid, has_group, number);
			break;
		}
	}
	return status;
}

unsigned watch_command_run(const char *command)
{
	bool has_group = !is_in_foreground();
	sigset_t signals, mask;
	int status = 0;
	pid_t pid;
	int error;

	choose_signals(has_group, &signals);
	sigprocmask(SIG_BLOCK, &signals, &mask);
	error = spawn(command, has_group, &mask, &pid);
	if (error == 0) {
		status = await(pid, has_group, &signals);
	}
	sigprocmask(SIG_SETMASK, &mask, nullptr);
	if (error != 0) {
		error_print("watch: cannot run /bin/sh: %s", strerror(error));
		return EXIT_NOT_RUN;
	}
	return (unsigned)(WIFEXITED(status)
				  ? WEXITSTATUS(status)
				  : FS_RELOAD_SIGNAL + WTERMSIG(status));
}
