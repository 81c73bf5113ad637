/* SPDX-License-Identifier: Apache-2.0 */
/* scratch.h - a private directory that does not outlive this process.
 *
 * A subprocess removes the directory with all its content when this process closes
 * it or ends in any way, a crash and SIGKILL included. After the usual signals, such
 * as SIGINT and SIGTERM, this process waits for that before it ends.
 *
 * For one thread. Open the directories before other threads start. */
#ifndef FS_DAEMON_OFFLINE_SCRATCH_H
#define FS_DAEMON_OFFLINE_SCRATCH_H

#include <sys/stat.h>

#include "base/bytes.h"
#include "base/check.h"
#include "base/os/subprocess.h"

struct scratch {
	char *path;
	int fd;
	/* The other fields are private. */
	struct stat identity;
	struct subprocess remover;
	struct scratch *older;
};

/* Make an empty directory in `parent`, whose name begins with `prefix`. It has mode
 * 0700, and passes no group or ACL on to what is made in it. No name directly in it
 * may begin with a dot. s must not move until it is closed. On failure, return a
 * status and append a line to problem. */
[[nodiscard]] int scratch_open(struct scratch *s, const char *parent,
			       const char *prefix, struct buffer *problem);
/* Close the newest one that is open. It is gone on return. */
void scratch_close(struct scratch *s);

#endif
