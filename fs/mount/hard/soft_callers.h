/* SPDX-License-Identifier: Apache-2.0 */
/* soft_callers.h - the callers that a hard mount serves as a soft one does.
 *
 * These are the programs of raftfs, which have their own time limits and exit
 * codes. They are recognized by the name of the calling thread. Unlike a mark that
 * a program sets with an ioctl, the name is there before the first look-up, in every
 * mount, under the holder and after a takeover. A command that such a program starts
 * gets its own name from execve(2). Any program may take one of the names, but that
 * only changes its own waits.
 *
 * A caller that /proc hides is not recognized. Any thread. */
#ifndef FS_MOUNT_HARD_SOFT_CALLERS_H
#define FS_MOUNT_HARD_SOFT_CALLERS_H

#include <sys/types.h>

/* Is this the name of a soft caller? */
bool soft_callers_has_name(const char *name);
/* The same, with one read of /proc (caller_name()). */
bool soft_callers_has(pid_t thread);

#endif
