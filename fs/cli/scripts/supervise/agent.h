/* SPDX-License-Identifier: Apache-2.0 */
/* agent.h - what serve() of a supervisor_task calls, in the agent's process.
 *
 *   waiting --agent_commit()--> committed --agent_start()--> running
 *      ^-------agent_retreat()------'
 *
 * A waiting agent is killed when the supervisor gets a signal or exits, so it
 * may block in any call. A committed or running agent is not, so it can give back
 * what it holds. All times are those of clock_ms(). serve() may start threads with
 * base/thread.h, and may unblock SIGALRM. Of the standard descriptors it has only
 * stderr. */
#ifndef FS_CLI_SCRIPTS_SUPERVISE_AGENT_H
#define FS_CLI_SCRIPTS_SUPERVISE_AGENT_H

#include <stdint.h>

#include "base/check.h"

constexpr uint64_t AGENT_NEVER = UINT64_MAX;

struct agent;
struct supervision;

enum agent_news {
	AGENT_RUNNING, /* the time has come, and the command may still run */
	AGENT_ENDED,   /* no process of the command exists, or ever will */
	/* Supervisor and keeper were both killed. Processes of the command may be
	 * left, so serve() must return without freeing anything. */
	AGENT_ABANDONED,
};

/* Postpone limit_ms of the task. If the task has none, limit_ms must be 0. */
void agent_limit(struct agent *a, uint64_t limit_ms);

/* False: the supervisor is stopped or is exiting, so the command could not start
 * now. Give back what others are waiting for, and call agent_retreat(). */
[[nodiscard]] bool agent_commit(struct agent *a);
/* Be a waiting agent again. This blocks while the supervisor is stopped. */
void agent_retreat(struct agent *a);

/* Have the command started. Its processes and the keeper keep fd open, unless that
 * is -1. It gets the variable "NAME=VALUE", unless that is nullptr. It gets SIGTERM one
 * grace period before the deadline, and SIGKILL at the deadline, which may be
 * AGENT_NEVER. A waiting agent is committed first. */
void agent_start(struct agent *a, int fd, const char *variable,
		 uint64_t deadline_ms);
/* Close stderr and all other descriptors of the caller but fd. An agent that hangs in
 * the mount then keeps nobody waiting for the end of a pipe. */
void agent_close_others(const struct agent *a, int fd);
/* Postpone the deadline. */
void agent_extend(struct agent *a, uint64_t deadline_ms);
/* Have the command stopped now. The supervisor prints the reason, which is a
 * phrase such as "the lock was lost", and exits with 76. */
void agent_revoke(struct agent *a, const char *reason);
/* Wait until the command has ended, but not beyond until_ms. The supervisor then
 * waits some seconds for serve() to return. */
enum agent_news agent_wait(struct agent *a, uint64_t until_ms);

/* For supervisor.c: be the agent, in a child of the supervisor. */
[[noreturn]] void agent_run(struct supervision *shared, int socket);

#endif
