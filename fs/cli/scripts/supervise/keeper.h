/* SPDX-License-Identifier: Apache-2.0 */
/* keeper.h - the parent of the command (supervisor.h).
 *
 * It is a subreaper, so the command has ended when the keeper has no child. It has a
 * session of its own, so no signal for the supervisor's process group reaches it. */
#ifndef FS_CLI_SCRIPTS_SUPERVISE_KEEPER_H
#define FS_CLI_SCRIPTS_SUPERVISE_KEEPER_H

#include "fs/cli/scripts/supervise/supervision.h"

struct keeper_descriptors {
	int supervisor; /* a socket; the keeper receives keeper_signals */
	int agent;	/* the supervisor's socket to the agent */
	/* A socket. The command starts at a message, and exits if it is closed. */
	int gate;
	int held; /* of agent_start(); or -1 */
	/* Only supervisor and keeper have it, each with both ends (supervisor.h, SV5). */
	int pipe[2];
};

/* A signal that the supervisor has got. */
struct keeper_signal {
	int number;
	bool is_from_manager;  /* which may have sent it to all processes */
	bool is_from_terminal; /* which has sent it to the whole process group */
};

/* Be the keeper, in a child of the supervisor. It sends MESSAGE_READY, or prints one
 * line and exits. */
[[noreturn]] void keeper_run(struct supervision *shared,
			     const struct keeper_descriptors *fds);

#endif
