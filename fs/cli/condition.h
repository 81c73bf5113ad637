/* SPDX-License-Identifier: Apache-2.0 */
/* condition.h - the options --if-version and --if-absent of set and rm.
 *
 * A request with a condition has a command name of its own.
 *
 * The functions return exit codes, as those of run.h do. */
#ifndef FS_CLI_CONDITION_H
#define FS_CLI_CONDITION_H

#include "fs/cli/run.h"

enum { EXIT_CONDITION_FAILED = 4 };

/* Put the condition of the command line into the request, if there is one. */
[[nodiscard]] int condition_take(struct run *run);
/* Do what run_send() does, and tell a failed condition from other failures. */
[[nodiscard]] int condition_send(struct run *run);

#endif
