/* SPDX-License-Identifier: Apache-2.0 */
/* member_args.h - the arguments in a request of member, invite, transfer or level.
 * Pure; raftfsctl checks with it what the daemon will read.
 *
 * They are those of the command line, and "--learner" can only be the last. */
#ifndef FS_CONTROL_MEMBER_ARGS_H
#define FS_CONTROL_MEMBER_ARGS_H

#include "fs/control/message.h"
#include "kv/members.h"

/* Does the request only ask for the members or for the level? */
bool member_args_only_show(const struct message_request *request);
/* Read any other request. The change points into it. Return nullptr, or the usage of
 * the command if the arguments are wrong. */
[[nodiscard]] const char *
member_args_parse(const struct message_request *request,
		  struct member_change *change);

#endif
