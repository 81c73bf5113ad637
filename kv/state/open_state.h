/* SPDX-License-Identifier: Apache-2.0 */
/* open_state.h - loads the state at open, and applies the log to it.
 *
 * The state database is opened and compared with the state file and the log.
 * Then the log is applied up to the saved commit index, so that the state is
 * never older than what this node has acknowledged. If the disk has no space
 * for that, or if the daemon is told to exit meanwhile, the rest is applied
 * later. */
#ifndef KV_STATE_OPEN_STATE_H
#define KV_STATE_OPEN_STATE_H

#include "raft/node/node.h"

struct kv;

/* Open the state and apply what it lacks. No thread may run.
 * STATUS_CORRUPT: the state is damaged or does not fit the log. Other errors as
 * for kv_open(). */
[[nodiscard]] int kv_load(struct kv *kv, struct buffer *problem);
/* Apply the log up to `commit`. No thread may run. STATUS_NO_SPACE, or
 * STATUS_ENDED (kv_config.is_shutting_down): only a part is applied, and the
 * store is consistent. */
[[nodiscard]] int kv_replay(struct kv *kv, raft_index commit,
			    struct buffer *problem);

#endif
