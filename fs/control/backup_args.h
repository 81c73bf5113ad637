/* SPDX-License-Identifier: Apache-2.0 */
/* backup_args.h - how raftfsctl has the program raftfs read a backup.
 *
 *   raftfs --read-backup COMMAND OPTION FILE PATH DESTINATION
 *
 * COMMAND is verify, ls or extract. OPTION is the command's only option, --json or
 * -0. What is not given is empty. raftfsctl has checked all of it; the form is no
 * interface for users. */
#ifndef FS_CONTROL_BACKUP_ARGS_H
#define FS_CONTROL_BACKUP_ARGS_H

#define BACKUP_ARGS_MODE "--read-backup"
/* The option of `snapshot save`, and the last argument of its request to the daemon. */
#define BACKUP_ARGS_LOCAL "--local"
/* The request by which raftfsctl says that it has written a streamed backup whole. */
#define BACKUP_ARGS_CONFIRM "snapshot-done"

/* Indexes in argv. */
enum {
	BACKUP_ARG_MODE = 1,
	BACKUP_ARG_COMMAND,
	BACKUP_ARG_OPTION,
	BACKUP_ARG_FILE,
	BACKUP_ARG_PATH,
	BACKUP_ARG_DESTINATION,
	BACKUP_ARG_COUNT,
};

#endif
