/* SPDX-License-Identifier: Apache-2.0 */
/* stopper.h - stops the processes of a command: SIGTERM, the grace period, SIGKILL.
 *
 * Keeper and supervisor have one each. Whichever comes first sends the only SIGTERM,
 * and both send SIGKILL. */
#ifndef FS_CLI_SCRIPTS_SUPERVISE_STOPPER_H
#define FS_CLI_SCRIPTS_SUPERVISE_STOPPER_H

#include "fs/cli/scripts/supervise/descendants.h"
#include "fs/cli/scripts/supervise/supervision.h"

/* A process that has not died of SIGKILL after this time hangs in the kernel, or may
 * not be signaled. */
enum { STOPPER_PATIENCE_MS = 1000 };

struct stopper {
	struct supervision *shared;
	struct descendants processes;
	uint64_t killed_ms; /* of the first SIGKILL; 0: none was sent */
	pid_t immune;	    /* the last SIGKILL was refused for it; or 0 */
};

/* Have the command stopped, unless it has a cause already. */
void stopper_begin(struct supervision *shared, enum supervision_cause cause);
/* Call prepare() of the task. If that gives a reason, the command never starts. */
void stopper_prepare(struct supervision *shared, int fd);
/* Call stopper_begin() if the deadline is one grace period away, or less. */
void stopper_check_deadline(struct supervision *shared);
/* Send the signals that are due. Return the time for the next call. */
uint64_t stopper_step(struct stopper *s);

#endif
