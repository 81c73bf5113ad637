/* SPDX-License-Identifier: Apache-2.0 */
/* upgrade_check.h - asks a new program whether it can take over.
 *
 * The daemon runs it with its own arguments and, before these,
 *
 *   --check-takeover FORMAT LEVEL ID DATA MOUNTPOINT LISTEN OPTIONS
 *
 * FORMAT is that of the takeover state. The last five are the settings that an
 * upgrade cannot change. The program prints UPGRADE_CHECK_YES, or one line with
 * the reason. This is an interface between releases. */
#ifndef FS_DAEMON_GUARD_UPGRADE_CHECK_H
#define FS_DAEMON_GUARD_UPGRADE_CHECK_H

#include "fs/daemon/guard/reexec.h"
#include "fs/daemon/options/options.h"

#define UPGRADE_CHECK_OPTION "--check-takeover"
#define UPGRADE_CHECK_YES "can take over"

/* Ask next->program. False: `why` has one line. Blocks for some seconds. */
[[nodiscard]] bool upgrade_check_run(const struct reexec *next,
				     const struct options *o, uint32_t level,
				     struct buffer *why);
/* The main() of the program that is asked. */
int upgrade_check_main(int argc, char **argv);

#endif
