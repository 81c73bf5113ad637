/* SPDX-License-Identifier: Apache-2.0 */
/* limit_text.h - reads the options of `raftfsctl limits` and prints its answer.
 * Pure. */
#ifndef FS_CONTROL_LIMIT_TEXT_H
#define FS_CONTROL_LIMIT_TEXT_H

#include "fs/control/message.h"
#include "fs/tree/capacity.h"
#include "fs/tree/tree.h"

/* Read the words of the request. A limit that they do not name is 0. -EINVAL:
 * problem has one line that says what is wrong. */
MUST_USE int limit_parse(const struct message_request *request,
			 struct fs_capacity *wanted, struct buffer *problem);

/* Append the limits of this level and how much of them is used. */
void limit_text(const struct fs_capacity *capacity,
		const struct fs_usage *usage, uint32_t level,
		struct buffer *out);
void limit_json(const struct fs_capacity *capacity,
		const struct fs_usage *usage, uint32_t level,
		struct buffer *out);

#endif
