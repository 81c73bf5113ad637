/* SPDX-License-Identifier: Apache-2.0 */
/* sentry.h - a process that watches a daemon. ps(1) shows it as raftfs-sentry.
 *
 * While the daemon runs, the sentry kills it if it is frozen (watchdog.h). After its exit, the
 * sentry aborts a connection that has become abandoned (fuse_connection.h). It never has the
 * descriptors of the mount. */
#ifndef FS_DAEMON_GUARD_SENTRY_H
#define FS_DAEMON_GUARD_SENTRY_H

/* Start the process while no thread but the log's runs. Return the socket to it,
 * or 0 if there is none. */
int sentry_start(const char *mountpoint);
/* End the process, if there is one. Call it when no raftfs-pages of this daemon is left. */
void sentry_stop(int socket);

#endif
