/* SPDX-License-Identifier: Apache-2.0 */
/* turn.h - lets updates of a busy file take turns.
 *
 * With conditions alone the fastest update would win every time, and a slow filter
 * or a distant node would starve. So an update that keeps losing queues for a record
 * lock far beyond the end of the file. While that lock is held, all other updates
 * queue for it too.
 *
 * A turn decides only who is fast, never what is stored. So errors are ignored, and
 * every wait is bounded. The length of the lock is the wall time at which its owner
 * expects to be done. After that nobody new waits for it, so an owner that is stopped
 * or cut off delays the others only once.
 *
 * The waits use the signal SIGRTMIN. */
#ifndef FS_CLI_SCRIPTS_TURN_H
#define FS_CLI_SCRIPTS_TURN_H

#include <stdint.h>
#include <sys/types.h>

struct turn {
	int fd; /* holds the lock; -1: it is not this update's turn */
	ino_t ino;
	uint64_t until_ms;
};

#define TURN_NONE ((struct turn){.fd = -1})

struct turn_request {
	const char *path;
	int fd; /* the same file, open for reading */
	ino_t ino;
	uint64_t attempt_ms; /* how long the last attempt took, or 0 */
	bool is_losing;
};

/* Call it before each attempt. It waits if the file is busy. */
void turn_await(struct turn *t, const struct turn_request *request);
void turn_end(struct turn *t);

#endif
