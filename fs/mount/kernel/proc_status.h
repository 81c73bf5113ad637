/* SPDX-License-Identifier: Apache-2.0 */
/* proc_status.h - reads /proc/PID/status.
 *
 * The file lists all groups of the process, which can take 700 KiB. The memory, the
 * signals and the capabilities follow them, so no buffer of a fixed size will do for
 * these. Any thread. */
#ifndef FS_MOUNT_KERNEL_PROC_STATUS_H
#define FS_MOUNT_KERNEL_PROC_STATUS_H

#include "base/bytes.h"

/* Read the whole file into `text`, which the caller frees, and return it as a string.
 * nullptr: the thread is gone. */
const char *proc_status_read(int fd, struct buffer *text);
/* Return the number after a key such as "\nPPid:", or 0 if there is no such line. The
 * kernel escapes line breaks in the name of the program, so that cannot fake one. */
uint64_t proc_status_number(const char *status, const char *key, int base);

#endif
