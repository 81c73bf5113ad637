/* SPDX-License-Identifier: Apache-2.0 */
/* supervisor.h - runs a command while something is held in the mount, such as a
 * lock or a registered file.
 *
 *   supervisor     the process that the user has started. It passes signals on
 *    |             to the command's first process, and exits with the command's code.
 *    +- agent      makes the calls into the mount (agent.h)
 *    +- keeper     a subreaper; it stops the command in time (keeper.h)
 *        +- command
 *
 * The agent is a process and not a thread, because a call into a frozen mount
 * keeps its whole process from exiting, and because Ctrl-Z must not stop it.
 *
 *   SV1  The agent is told that the command has ended only when none of its
 *        processes exists any more.
 *   SV2  Supervisor and keeper both enforce the deadline, so either may be
 *        stopped. While the command runs, neither calls into the mount. Only the
 *        supervisor prints, and only that a signal could not be passed on.
 *   SV3  If any of the three is killed, the others stop the command.
 *   SV4  With a controlling terminal, the command stays in the supervisor's
 *        process group, so job control works as it would without a supervisor.
 *        Otherwise it gets a group of its own.
 *   SV5  If supervisor and keeper are both killed, the kernel kills the command's
 *        first process, and its group if it has one of its own.
 *   SV6  If the keeper is stopped, the kernel continues it at the deadline. */
#ifndef FS_CLI_SCRIPTS_SUPERVISE_SUPERVISOR_H
#define FS_CLI_SCRIPTS_SUPERVISE_SUPERVISOR_H

#include <stdint.h>

#include "base/check.h"

enum { SUPERVISOR_GRACE_MS = 2000 }; /* the usual value of grace_ms */

struct agent;

struct supervisor_task {
	const char *name; /* "run": the first word of each message */
	const char *path; /* the second word */
	/* The command; a nullptr follows the last. nullptr: one that only waits for a
	 * signal. */
	const char *const *argv;
	uint32_t grace_ms; /* from SIGTERM to SIGKILL */
	bool is_pid_1;	   /* pid_namespace.h */
	/* If the command has not started by this time of clock_ms(), the supervisor
	 * says that the daemon does not answer, and exits with 69. 0: never. */
	uint64_t limit_ms;
	/* Runs in the agent, once the command is known to be executable. If it
	 * returns before agent_start(), it has printed one line, or has nothing
	 * to do, and its result is the exit code. Later the result is ignored. */
	int (*serve)(struct agent *agent, void *context);
	/* Runs in the supervisor and in the keeper before the command starts,
	 * with the descriptor of agent_start(). It returns nullptr, or a reason as for
	 * agent_revoke(). It may be nullptr. */
	const char *(*prepare)(int fd, void *context);
	void *context; /* each process has its own copy */
};

/* Return the exit code: that of serve() or of the command, 126 or 127 if the
 * command cannot be run, 69 after the limit, or 76 if the command had to be
 * stopped. If the command has died of SIGHUP, SIGINT, SIGPIPE or SIGTERM, or if a
 * signal came before its start, this process dies of the same signal.
 *
 * Call it once, without other threads and without a descriptor of the mount, and
 * exit afterwards. */
[[nodiscard]] int supervisor_run(const struct supervisor_task *task);

#endif
