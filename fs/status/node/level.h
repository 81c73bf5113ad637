/* SPDX-License-Identifier: Apache-2.0 */
/* level.h - the level of the cluster as text for people. Pure. */
#ifndef FS_STATUS_NODE_LEVEL_H
#define FS_STATUS_NODE_LEVEL_H

#include "base/bytes.h"
#include "kv/kv.h"
#include "kv/status/status.h"

/* Append the level in force and, if this node knows a newer one, what prevents
 * it: "8"; "7 (held)"; "7 (rises in 43 min)"; "7 (level 8 is not known to n3
 * (raftfs 1.0.0))". */
void level_text(const struct kv_status *status, struct buffer *out);
/* Return the next level if all members know it, otherwise the one in force. 0:
 * the cluster is not founded. */
uint32_t level_known(const struct kv_status *status);

#endif
