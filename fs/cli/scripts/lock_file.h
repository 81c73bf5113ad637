/* SPDX-License-Identifier: Apache-2.0 */
/* lock_file.h - opens and locks the lock file of `run`. Nothing is printed.
 *
 * Functions that return int return 0, a positive errno or an error of mount_path.h. */
#ifndef FS_CLI_SCRIPTS_LOCK_FILE_H
#define FS_CLI_SCRIPTS_LOCK_FILE_H

#include <sys/types.h>

#include "fs/cli/scripts/mount_path.h"

struct lock_file {
	struct mount_path path;
	int fd; /* -1: it is not open */
	dev_t device;
	ino_t inode;
};

/* Create it with its directories if it is missing. Permission to read is enough.
 * EINVAL: it is neither a regular file nor a directory. */
[[nodiscard]] int lock_file_open(struct lock_file *f, const char *typed);
void lock_file_close(struct lock_file *f);

/* Take the exclusive flock(2) lock. EAGAIN: somebody else has it. */
[[nodiscard]] int lock_file_try(const struct lock_file *f);
/* Wait for the lock, or with the flag LOCK_NB only for the daemon's answer. EINTR: the
 * time has passed, unless it is UINT64_MAX, or this process was stopped. It uses SIGALRM. */
[[nodiscard]] int lock_file_wait(const struct lock_file *f, int flags,
				 uint64_t wait_ms);

/* Is it known that the path does not name this file any more? */
bool lock_file_is_replaced(const struct lock_file *f);

#endif
