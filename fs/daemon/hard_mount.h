/* SPDX-License-Identifier: Apache-2.0 */
/* hard_mount.h - tells the mount and the status whether --hard is given. Any thread. */
#ifndef FS_DAEMON_HARD_MOUNT_H
#define FS_DAEMON_HARD_MOUNT_H

#include "fs/daemon/options/options.h"

/* Call it before the others. */
void hard_mount_begin(const struct options *o);
/* The mount is lent until this is called with nullptr. */
void hard_mount_attach(struct mount *mount);
bool hard_mount_is_on(void);

#endif
