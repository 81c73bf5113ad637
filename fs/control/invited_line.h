/* SPDX-License-Identifier: Apache-2.0 */
/* invited_line.h - tells a user how to start a node that has been invited. Pure. */
#ifndef FS_CONTROL_INVITED_LINE_H
#define FS_CONTROL_INVITED_LINE_H

#include "base/bytes.h"
#include "kv/members.h"

/* Append the invitation (base/invitation.h), if the cluster encrypts. */
void invited_word(const struct member_invited *invited, struct buffer *out);
/* Append the line that starts raftfs by hand. Scripts read it. remark may be empty. */
void invited_line(const struct member_invited *invited, const char *remark,
		  struct buffer *out);

#endif
