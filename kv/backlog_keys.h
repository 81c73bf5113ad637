/* SPDX-License-Identifier: Apache-2.0 */
/* backlog_keys.h - lets a follower that lags read what its backlog does not change.
 *
 * Behind a slow line or disk, a node may need minutes to reach a read index. But its leader
 * knows the cache keys of those entries (read_lease.h). So the follower asks for them in a
 * keep-alive, and gets one bit for each slot of that table, ahead of the entries.
 *
 *   BK1  The bits cover all entries in (after, through]. Those are committed, so the answer
 *        stays true under any later leader. No clock is involved, and no write waits.
 *   BK2  A barrier may end early once `through` has reached its read index. If the reader's
 *        keys are clear, every state from `after` to that index gives it the same result.
 *   BK3  The `through` that a node knows never falls, so a reader may check a later answer
 *        than the one that ended its barrier.
 *
 * There is no answer if the backlog opens or ends a session, or begins before the leader's last
 * start. Reads then wait for the entries.
 *
 * The lock of kv is held. */
#ifndef KV_BACKLOG_KEYS_H
#define KV_BACKLOG_KEYS_H

#include "kv/apply/command.h"
#include "kv/barrier.h"

/* Does a reader wait for an answer, so that a keep-alive is urgent? */
bool backlog_keys_are_awaited(const struct kv *kv, uint64_t now_ms);
/* Should the next keep-alive ask? */
bool backlog_keys_are_wanted(struct kv *kv, uint64_t now_ms);
/* On the leader's event loop. *keys is all zeros, and stays so if there is no answer. */
void backlog_keys_list(struct kv *kv, uint64_t after,
		       struct backlog_keys *keys);
void backlog_keys_take(struct kv *kv, const struct backlog_keys *keys,
		       struct barrier_list *answers);

#endif
