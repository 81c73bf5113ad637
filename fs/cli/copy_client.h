/* SPDX-License-Identifier: Apache-2.0 */
/* copy_client.h - the side of raftfsctl in an apply or a restore (fs/control/copy_step.h). It
 * shows the progress, the lines of a dry run, the question, the errors and the report. */
#ifndef FS_CLI_COPY_CLIENT_H
#define FS_CLI_COPY_CLIENT_H

#include "fs/cli/run.h"
#include "fs/control/copy_step.h"

/* In place of an enum copy_signal. */
enum {
	COPY_CLIENT_FAILED =
		-1, /* the error has been printed, and exit_code is set */
	COPY_CLIENT_RESTARTS =
		-2, /* the path has changed (fs/control/tunnel.h) */
};

struct copy_client {
	struct run *run; /* its request has the path */
	const char
		*directory; /* of an apply; nullptr: the command is restore */
	struct client *client;
	int exit_code;
	struct progress_bar bar;
	struct buffer lines;	/* of a dry run */
	struct buffer question; /* of COPY_ASKS */
};

/* Connect, and call converse(), which returns the last result of copy_client_exchange(). If the
 * daemon asks and the user agrees, do both again. Return an exit code. */
[[nodiscard]] int copy_client_run(struct run *run, const char *directory,
				  int (*converse)(struct copy_client *c));
/* Send the request with this data, and return the signal of the last response. may_commit: the
 * daemon may answer it by changing the tree. */
int copy_client_exchange(struct copy_client *c, struct bytes data,
			 bool may_commit);
/* Print an error of an apply about a file of this machine. Return COPY_CLIENT_FAILED. */
int copy_client_fail(struct copy_client *c, const char *local, int error,
		     const char *reason);

#endif
