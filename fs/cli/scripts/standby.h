/* SPDX-License-Identifier: Apache-2.0 */
/* standby.h - tells on stderr that `run` waits for a lock, if that takes a while.
 *
 * A thread prints the line, because an interrupted flock(2) would lose its place in the
 * queue. */
#ifndef FS_CLI_SCRIPTS_STANDBY_H
#define FS_CLI_SCRIPTS_STANDBY_H

#include <pthread.h>
#include <semaphore.h>

enum { STANDBY_QUIET_MS = 1000 }; /* a shorter wait is not worth a line */

/* It begins as all zeros, and serves for one wait. */
struct standby {
	const char *lock_file; /* nullptr: the wait has not begun */
	pthread_t thread;
	sem_t end;
	bool has_printed;
};

/* Somebody else has the lock. The name is lent until standby_stop(). */
void standby_start(struct standby *s, const char *lock_file);
/* The wait is over, if there was one. If it was reported, so is getting the lock. */
void standby_stop(struct standby *s, bool has_lock);

#endif
