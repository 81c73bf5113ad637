/* SPDX-License-Identifier: Apache-2.0 */
/* display.h - `raftfsctl top`, and `raftfsctl health` on a terminal. */
#ifndef FS_CLI_TOP_DISPLAY_H
#define FS_CLI_TOP_DISPLAY_H

#include "fs/cli/arguments.h"
#include "fs/control/health.h"

/* As health_fetch(), but append tables that fit the terminal at stdout. */
enum health_severity display_health(const struct arguments *a,
				    const char *socket, struct buffer *out);
/* Show the live view until the user quits. Without a terminal, write one frame to
 * stdout; the caller flushes it. False: no daemon answers at first, and stderr
 * has a line about that. */
[[nodiscard]] bool display_top(const struct arguments *a, const char *socket);

#endif
