/* SPDX-License-Identifier: Apache-2.0 */
/* supervision.h - what supervisor, agent and keeper share (supervisor.h).
 *
 * The state is in shared memory, so a process that is stopped holds nobody up. The
 * messages only wake their receiver, or carry a descriptor or a signal. */
#ifndef FS_CLI_SCRIPTS_SUPERVISE_SUPERVISION_H
#define FS_CLI_SCRIPTS_SUPERVISE_SUPERVISION_H

#include <signal.h>
#include <stdatomic.h>
#include <time.h>

#include "fs/cli/scripts/supervise/supervisor.h"

/* Why the command ends. The first cause counts. */
enum supervision_cause {
	CAUSE_NONE,
	CAUSE_EXITED, /* by itself */
	CAUSE_DEADLINE,
	CAUSE_REVOKED, /* by the agent, or by its death */
	CAUSE_KEEPER_DIED,
	CAUSE_SUPERVISOR_DIED,
};

struct supervision {
	/* Set before the first fork. */
	struct supervisor_task task;
	pid_t supervisor;
	pid_t manager; /* systemd, if the supervisor is its main process; or 0 */
	bool shares_group; /* there is a terminal, so job control must work (supervisor.h, SV4) */
	sigset_t inherited_mask;
	bool inherited_ignores_sigchld;

	/* Set by the agent. It then shuts its socket down or sends a message. */
	pid_t agent_in_proc;	/* see descendants.h */
	_Atomic int agent_code; /* the result of serve(); -1: it has none yet */
	_Atomic uint64_t limit_ms; /* 0: none */
	_Atomic uint64_t deadline_ms;
	char variable[64];
	char reason[128];

	/* Set by keeper and supervisor. */
	pid_t keeper_in_proc;
	_Atomic bool has_started;
	_Atomic int status; /* of waitpid(2), with CAUSE_EXITED */
	_Atomic enum supervision_cause cause;
	_Atomic uint64_t
		stop_ms; /* when SIGTERM is due; 0: there is no cause */
	/* When the manager last sent SIGTERM to all processes; or 0. */
	_Atomic uint64_t manager_stop_ms;
	_Atomic int
		refused_signal; /* not passed on, and not reported yet; or 0 */
	_Atomic bool is_terminated; /* SIGTERM is not due any more */
	_Atomic bool has_leftovers; /* they were signaled after CAUSE_EXITED */
	_Atomic bool is_over;	    /* no process of the command exists */
};

enum supervision_message {
	MESSAGE_CLOSED, /* no message: the socket is closed or shut down */
	MESSAGE_ASK,	/* agent to supervisor: agent_commit() */
	MESSAGE_ANSWER,
	MESSAGE_START, /* agent to supervisor, with the descriptor */
	MESSAGE_ENDED, /* supervisor or keeper to agent: supervisor.h, SV1 */
	MESSAGE_READY, /* keeper to supervisor: the command can get signals */
	MESSAGE_LOOK,  /* keeper to supervisor: the shared state has changed */
};

/* Send a message, with a copy of fd unless that is -1. False: it failed. */
bool supervision_send(int socket, enum supervision_message message, int fd);
/* Wait for a message. If it may have a descriptor, *fd gets it, or -1. */
enum supervision_message supervision_receive(int socket, int *fd);

/* Each process waits with its own. */
struct supervision_waiter {
	int timer;
	int signals; /* a signalfd(2) that does not block */
};

/* The signals must be blocked. False: errno says why. */
[[nodiscard]] bool supervision_waiter_open(struct supervision_waiter *w,
					   const sigset_t *signals);
void supervision_waiter_close(struct supervision_waiter *w);

/* Return the setting of a timer that expires at this time of clock_ms(). */
struct itimerspec supervision_time(uint64_t time_ms);

enum { SUPERVISION_FIRST = 1, SUPERVISION_SECOND = 2 };

/* Wait for a signal, for one of two sockets, or until that time. A socket may be -1.
 * Return which of them can be read. Unlike the timeout of poll(2), the time passes
 * while the machine is suspended. */
unsigned supervision_wait(const struct supervision_waiter *w, int first,
			  int second, uint64_t until_ms);

/* Replace a standard descriptor by one that cannot be read or written, and that
 * execve(2) closes. So no other file gets its number. */
void supervision_plug(int fd);

#endif
