/* SPDX-License-Identifier: Apache-2.0 */
/* command_line.h - reads the whole command line of raftfsctl:
 *
 *   raftfsctl [--data DIR | --config FILE | --socket PATH | MOUNTPOINT] COMMAND ...
 *
 * Nothing is printed here. */
#ifndef FS_CLI_COMMAND_LINE_H
#define FS_CLI_COMMAND_LINE_H

#include "fs/cli/arguments.h"

/* Fill the zeroed a. --help and --version become the commands help and version,
 * and `COMMAND --help` becomes `help COMMAND`. Return 0, or STATUS_INVALID with one
 * line in problem. a->command is set even then, if the user has named one. Call
 * arguments_deinit() in either case. */
[[nodiscard]] int command_line_parse(struct arguments *a, int argc, char **argv,
				     struct buffer *problem);

#endif
