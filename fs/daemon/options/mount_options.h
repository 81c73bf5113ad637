/* SPDX-License-Identifier: Apache-2.0 */
/* mount_options.h - reads the list of -o. Each item is KEY or KEY=VALUE, and is
 * meant for raftfs (table.h), for libfuse and the kernel, or for mount(8). */
#ifndef FS_DAEMON_OPTIONS_MOUNT_OPTIONS_H
#define FS_DAEMON_OPTIONS_MOUNT_OPTIONS_H

#include "fs/daemon/options/options.h"

/* Read a comma-separated list. STATUS_INVALID: problem has one line. */
[[nodiscard]] int mount_options_read(struct options *o, const char *list,
				     struct buffer *problem);
/* Is it a setting of raftfs, with a value if and only if it takes one? */
bool mount_options_is_setting(const char *item);
/* Is it for libfuse or the kernel? */
bool mount_options_is_for_fuse(const char *item);
/* Append a list to o->fuse_options. nullptr: an empty one. */
void mount_options_pass_on(struct options *o, const char *list);

#endif
