/* SPDX-License-Identifier: Apache-2.0 */
/* read_backup.h - the work of `raftfsctl snapshot verify`, `ls` and `extract`.
 *
 * raftfsctl cannot read a database, so it runs this program in its place
 * (fs/control/backup_args.h). No daemon is involved. */
#ifndef FS_DAEMON_OFFLINE_READ_BACKUP_H
#define FS_DAEMON_OFFLINE_READ_BACKUP_H

/* Is this such a command line? */
bool read_backup_is_wanted(int argc, char **argv);
/* Do the work, print any error as raftfsctl does, and return the exit code. */
int read_backup_main(char **argv);

#endif
