/* SPDX-License-Identifier: Apache-2.0 */
/* watch_command.h - runs the command of `raftfsctl watch --exec`. */
#ifndef FS_CLI_WATCH_WATCH_COMMAND_H
#define FS_CLI_WATCH_WATCH_COMMAND_H

/* Run the command with /bin/sh, wait for it, and return its status (fs/tree/journal/reloads.h). A
 * signal that would terminate the process meanwhile is passed on to the command, and
 * terminates the process after the command. The process must have only one thread. */
unsigned watch_command_run(const char *command);

#endif
