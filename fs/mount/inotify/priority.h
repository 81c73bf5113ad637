/* SPDX-License-Identifier: Apache-2.0 */
/* priority.h - raises the CPU priority of the daemon while events are late.
 *
 * One event takes about ten requests, each of which wakes the injector and a
 * thread of the daemon. If 20 other processes want the CPU, every wake-up waits
 * for some of them, and only about ten events are raised per second. All threads
 * are raised, because a request may also need a barrier.
 *
 * It needs CAP_SYS_NICE or RLIMIT_NICE, and has no effect otherwise. One thread. */
#ifndef FS_MOUNT_INOTIFY_PRIORITY_H
#define FS_MOUNT_INOTIFY_PRIORITY_H

#include <stdint.h>
#include <sys/types.h>

/* It begins as all zeros. */
struct priority {
	uint64_t until_ms; /* when to restore it; 0: it is not raised */
	int usual, raised; /* nice values */
};

/* Raise it, or postpone until_ms. injector: 0 if there is none. */
void priority_raise(struct priority *p, pid_t injector);
/* This does nothing unless it is raised. */
void priority_restore(struct priority *p, pid_t injector);

#endif
