/* SPDX-License-Identifier: Apache-2.0 */
/* sentry.h - a process that gives the mount up after its daemon's
 * exit if no other daemon will serve it. ps(1) shows it as raftfs-sentry.
 *
 * It aborts a connection that has become abandoned (fuse_connection.h). If it is armed,
 * it also aborts one that systemd holds without starting a daemon in time. While
 * the daemon runs, the sentry kills it if it is frozen (watchdog.h).
 *
 * Before a restart, systemd waits for the services that are being stopped and
 * are ordered after raftfs. If one of them waits in the mount, they deadlock.
 * The guard needs no such timer, because it enforces the same deadline. */
#ifndef FS_DAEMON_GUARD_SENTRY_H
#define FS_DAEMON_GUARD_SENTRY_H

#include "fs/mount/saved/takeover_state.h"

/* Start the process while no thread but the log's runs. Return the socket to it,
 * or 0 if there is none; the other functions accept that. Without a state, it
 * cannot be armed. */
int sentry_start(const char *mountpoint, struct takeover_state *state,
		 uint32_t timeout_ms);
/* Call it when this daemon serves the mount; the sentries of earlier daemons then
 * exit. If this daemon exits, its successor must be starting within --timeout
 * (vacancy.h; on a hard mount, absence_lets_wait()). */
void sentry_arm(int socket, struct takeover_state *state, int device);
/* Call it if no successor is wanted. On return the sentry has closed the
 * device. */
void sentry_cancel(int socket);
/* End the process. Call it when no raftfs-pages of this daemon is left. */
void sentry_stop(int socket);

#endif
