/* SPDX-License-Identifier: Apache-2.0 */
/* snapshot_save.h - the two forms of `snapshot save`. Both return exit codes, as the
 * functions of run.h do. */
#ifndef FS_CLI_COMMANDS_SNAPSHOT_SAVE_H
#define FS_CLI_COMMANDS_SNAPSHOT_SAVE_H

#include "fs/cli/arguments.h"

[[nodiscard]] int snapshot_save_file(const struct arguments *a,
				     const char *file);
[[nodiscard]] int snapshot_save_stdout(const struct arguments *a);

#endif
