/* SPDX-License-Identifier: Apache-2.0 */
/* subprocess.h - small processes that the daemon forks to work beside it.
 *
 * A subprocess shares only a socket with the daemon, and blocks all signals
 * that can be blocked. If other threads than the log's run at its start, its task
 * must use only the C library: locks of this program may be held for ever. */
#ifndef BASE_OS_SUBPROCESS_H
#define BASE_OS_SUBPROCESS_H

#include <sys/types.h>

struct subprocess_task {
	const char *title; /* in ps(1) */
	/* Runs in the subprocess, which exits when this returns. */
	void (*run)(int socket, const void *context);
	const void *context;
};

struct subprocess {
	pid_t pid; /* 0: it could not be started */
	int socket; /* SOCK_SEQPACKET, closed by execve(2); -1 without a process */
};

/* Start a child. Its task must return when the socket is closed. */
struct subprocess subprocess_start(const struct subprocess_task *task);
/* Close the socket, and wait for the child to exit. */
void subprocess_stop(struct subprocess *s);
/* Start a subprocess that may outlive this program. It is a grandchild, so this
 * program need not reap it. Return the socket, or -1. */
int subprocess_start_detached(const struct subprocess_task *task);

#endif
