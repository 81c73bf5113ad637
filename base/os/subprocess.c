/* SPDX-License-Identifier: Apache-2.0 */
#include "base/os/subprocess.h"

#include <errno.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "base/os/descriptors.h"
#include "base/os/process_title.h"

static bool is_socket(int fd, const void *socket)
{
	return fd == *(const int *)socket;
}

[[noreturn]] static void run_child(const struct subprocess_task *task,
				   int socket)
{
	sigset_t all;

	sigfillset(&all);
	(void)sigprocmask(SIG_SETMASK, &all, nullptr);
	process_title_set(task->title);
	descriptors_close_others(0, is_socket, &socket);
	task->run(socket, task->context);
	_exit(0);
}

static struct subprocess start(const struct subprocess_task *task,
			       bool is_detached)
{
	const struct subprocess none = {.socket = -1};
	int ends[2];
	pid_t pid;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) {
		return none;
	}
	pid = fork();
	if (pid == 0) {
		close(ends[0]); /* closing the others needs a free descriptor */
		if (is_detached && fork() != 0) {
			_exit(0);
		}
		run_child(task, ends[1]);
	}
	close(ends[1]);
	if (pid < 0) {
		close(ends[0]);
		return none;
	}
	return (struct subprocess){pid, ends[0]};
}

static void reap(pid_t pid)
{
	if (pid > 0) {
		(void)TEMP_FAILURE_RETRY(waitpid(pid, nullptr, 0));
	}
}

struct subprocess subprocess_start(const struct subprocess_task *task)
{
	return start(task, false);
}

void subprocess_stop(struct subprocess *s)
{
	if (s->pid > 0) {
		close(s->socket);
		reap(s->pid);
	}
	*s = (struct subprocess){.socket = -1};
}

int subprocess_start_detached(const struct subprocess_task *task)
{
	struct subprocess parent = start(task, true);

	reap(parent.pid);
	return parent.socket;
}
