/* SPDX-License-Identifier: Apache-2.0 */
/* relatives.h - the parent and the children of a process, as /proc shows them.
 *
 * Any thread. Nothing here waits for the process. */
#ifndef FS_MOUNT_KERNEL_RELATIVES_H
#define FS_MOUNT_KERNEL_RELATIVES_H

#include <sys/types.h>

#include "base/bytes.h"

/* 0: it has none here, or is hidden or gone. */
pid_t relatives_parent(pid_t process);
/* Append a pid_t for each child. This reads the status of all processes. */
void relatives_list_children(pid_t process, struct buffer *children);
/* Has no process this id? That needs no /proc. */
bool relatives_is_gone(pid_t process);

#endif
