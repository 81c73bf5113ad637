/* SPDX-License-Identifier: Apache-2.0 */
/* daemon_program.h - finds the program raftfs, which does the work of the commands
 * that read a database without a daemon. */
#ifndef FS_CLI_DAEMON_PROGRAM_H
#define FS_CLI_DAEMON_PROGRAM_H

/* Return the path of raftfs: beside this program, or to be found in PATH.
 * mem_free() it. */
char *daemon_program(void);

#endif
