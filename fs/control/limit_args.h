/* SPDX-License-Identifier: Apache-2.0 */
/* limit_args.h - the arguments in a request of limits. Pure; raftfsctl checks with
 * it what the daemon will read.
 *
 * Each limit is sent as the user has typed it, either as "--bytes" and "1.5G" or
 * as "--bytes=1.5G". */
#ifndef FS_CONTROL_LIMIT_ARGS_H
#define FS_CONTROL_LIMIT_ARGS_H

#include "fs/control/message.h"
#include "fs/tree/capacity.h"
#include "fs/tree/tree.h"

/* A limit that the request does not name is 0. -EINVAL: problem has one line that
 * says what is wrong. */
[[nodiscard]] int limit_args_parse(const struct message_request *request,
				   struct fs_capacity *wanted,
				   struct buffer *problem);
/* The same for the limits of a directory. One that is not named is FS_QUOTA_KEEP, and
 * "none" is 0. */
[[nodiscard]] int
limit_args_parse_directory(const struct message_request *request,
			   struct usage_part *wanted, struct buffer *problem);

#endif
