/* SPDX-License-Identifier: Apache-2.0 */
/* activity.h - tells a process that the machine holds up from one that sleeps.
 *
 * Each answer is one sample from /proc, of main threads only. A process that has
 * exited or is hidden counts as idle. */
#ifndef FS_DAEMON_GUARD_ACTIVITY_H
#define FS_DAEMON_GUARD_ACTIVITY_H

#include <sys/types.h>

enum activity {
	ACTIVITY_IDLE,
	ACTIVITY_BUSY, /* it runs, or waits for a CPU or a disk */
	ACTIVITY_STOPPED,
};

enum activity activity_of(pid_t process);
/* Is the process busy or stopped, or one of its descendants? */
bool activity_in_tree(pid_t process);
/* The same for its descendants in the caller's cgroup. The subprocesses that a
 * daemon leaves behind do not count. */
bool activity_below(pid_t process);

#endif
