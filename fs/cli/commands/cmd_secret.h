/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_secret.h - what the command secret shares with init and join. */
#ifndef FS_CLI_COMMANDS_CMD_SECRET_H
#define FS_CLI_COMMANDS_CMD_SECRET_H

/* Write a random secret to a new file of mode 0600. Return 0 or an errno. */
int cmd_secret_make_file(const char *path);

#endif
