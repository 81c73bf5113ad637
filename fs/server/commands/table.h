/* SPDX-License-Identifier: Apache-2.0 */
/* table.h - the commands that the daemon serves.
 *
 * The row X(get) stands for `const struct server_command server_get`, which one
 * of the files cmd_*.c defines. raftfsctl has its own table
 * (fs/cli/commands/table.h). */
#ifndef FS_SERVER_COMMANDS_TABLE_H
#define FS_SERVER_COMMANDS_TABLE_H

#include "fs/server/command_call.h"

/* clang-format off */
#define SERVER_COMMANDS(X) \
	X(status) \
	X(health) \
	X(metrics) \
	X(overview) \
	X(trace) \
	X(upgrade) \
	X(locate) \
	X(get) \
	X(get_default) \
	X(set) \
	X(set_if) \
	X(ls) \
	X(rm) \
	X(rm_if) \
	X(stat) \
	X(mkdir) \
	X(apply) \
	X(locks) \
	X(limits) \
	X(limits_of) \
	X(limits_set) \
	X(owners) \
	X(history) \
	X(show) \
	X(restore) \
	X(tag) \
	X(tag_list) \
	X(tag_remove) \
	X(forget) \
	X(watch) \
	X(log) \
	X(reloader) \
	X(reloads) \
	X(member) \
	X(invite) \
	X(transfer) \
	X(adopt) \
	X(level) \
	X(verify) \
	X(snapshot_stream) \
	X(snapshot)
/* clang-format on */

#define SERVER_DECLARE(name) extern const struct server_command server_##name;
SERVER_COMMANDS(SERVER_DECLARE)
#undef SERVER_DECLARE

/* nullptr: there is no such command. */
const struct server_command *server_command_find(const char *name);

#endif
