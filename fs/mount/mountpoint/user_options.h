/* SPDX-License-Identifier: Apache-2.0 */
/* user_options.h - checks the mount options that a user may not use.
 *
 * fusermount3 checks them too, but only after the node has started and with
 * messages of its own, and it silently drops some options that it does not
 * allow. */
#ifndef FS_MOUNT_MOUNTPOINT_USER_OPTIONS_H
#define FS_MOUNT_MOUNTPOINT_USER_OPTIONS_H

#include "base/bytes.h"
#include "base/check.h"

struct mount_user {
	bool is_root;
	bool has_selinux;
	const char *fuse_conf; /* path: /etc/fuse.conf */
};

/* options: comma-separated; may be nullptr. STATUS_DENIED: this user may not use
 * one of them. STATUS_INVALID: this machine does not support one. problem: one
 * line. */
[[nodiscard]] int user_options_check(const struct mount_user *user,
				     const char *options,
				     struct buffer *problem);

#endif
