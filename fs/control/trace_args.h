/* SPDX-License-Identifier: Apache-2.0 */
/* trace_args.h - the arguments in a request of trace. Pure; raftfsctl checks with
 * it what the daemon will read.
 *
 * They are "--seconds" and a number, or "--seconds=NUMBER", or none. */
#ifndef FS_CONTROL_TRACE_ARGS_H
#define FS_CONTROL_TRACE_ARGS_H

#include "fs/control/message.h"

/* -EINVAL: problem has one line that says what is wrong. */
[[nodiscard]] int trace_args_parse(const struct message_request *request,
				   uint32_t *seconds, struct buffer *problem);

#endif
