/* SPDX-License-Identifier: Apache-2.0 */
/* table.h - the commands of raftfsctl.
 *
 * The row X(get) stands for `const struct cli_command cli_get`, which one of the
 * files cmd_*.c defines, with its options and its work. Within each group, the help
 * lists the commands in the order of the rows. The daemon has its own table
 * (fs/server/commands/table.h). */
#ifndef FS_CLI_COMMANDS_TABLE_H
#define FS_CLI_COMMANDS_TABLE_H

#include "fs/cli/arguments.h"

/* clang-format off */
#define CLI_COMMANDS(X) \
	X(status) \
	X(health) \
	X(metrics) \
	X(top) \
	X(get) \
	X(set) \
	X(ls) \
	X(stat) \
	X(mkdir) \
	X(rm) \
	X(apply) \
	X(run) \
	X(register) \
	X(update) \
	X(locks) \
	X(limits) \
	X(owners) \
	X(history) \
	X(show) \
	X(restore) \
	X(tag) \
	X(forget) \
	X(watch) \
	X(reloads) \
	X(log) \
	X(init) \
	X(invite) \
	X(join) \
	X(member) \
	X(transfer) \
	X(adopt) \
	X(level) \
	X(snapshot) \
	X(verify) \
	X(trace) \
	X(upgrade) \
	X(secret) \
	X(recover) \
	X(help) \
	X(version)
/* clang-format on */

#define CLI_DECLARE(name) extern const struct cli_command cli_##name;
CLI_COMMANDS(CLI_DECLARE)
#undef CLI_DECLARE

/* A nullptr follows the last. */
extern const struct cli_command *const cli_commands[];

/* nullptr: there is no such command. */
const struct cli_command *cli_command_find(const char *name);

#endif
