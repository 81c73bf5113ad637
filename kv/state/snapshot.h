/* SPDX-License-Identifier: Apache-2.0 */
/* snapshot.h - makes snapshots of the state, and installs those of other nodes.
 *
 * A snapshot is installed by the node's snapshot thread and then the apply
 * thread:
 *
 *   1. Check that the received directory holds a state that ends at pos.
 *   2. Rename the directory to state-N+1 and open it. After a crash here, the
 *      next start removes it.
 *   3. Save the state file with the new directory and the flag `installed`.
 *      From here on, a restart uses the new state (IS1).
 *   4. On the apply thread, switch readers to the new state
 *      (swappable_store.h) and drop the entries that wait to be applied.
 *   5. Tell watchers, proposals and barriers.
 *
 *   IS1  The state file is durable before anything reads the new state. So no
 *        restart returns to a state older than what was shown.
 *   IS2  The log still belongs to the old state until it is reset to pos.
 *        `installed` records that, and the next start resets the log if
 *        necessary (open_state.c). The flag is cleared by the first flush after
 *        an entry was applied to the new state, because that entry came from
 *        the new log.
 *   IS3  This node will never see the entries before pos. Its proposals among
 *        them are settled from the session records in the new state, each
 *        exactly once. */
#ifndef KV_STATE_SNAPSHOT_H
#define KV_STATE_SNAPSHOT_H

#include "kv/store/store.h"
#include "raft/node/node.h"

struct kv;

/* node_client.snapshot, .verify and .load, called on the node's snapshot thread;
 * context is kv. */
int kv_on_snapshot(void *context, const char *directory,
		   struct snap_info *info);
int kv_on_verify(void *context, const char *directory, store_pace goes_on,
		 void *caller);
int kv_on_load(void *context, const char *directory, struct raft_pos pos);
/* The two halves of kv_on_snapshot(), between which a backup answers its user.
 * STATUS_CORRUPT: the state is damaged, and kv_snapshot_damaged() must follow.
 * That may not return (kv_damaged()). */
[[nodiscard]] int kv_snapshot_make(struct kv *kv, const char *directory,
				   struct snap_info *info);
void kv_snapshot_damaged(struct kv *kv);

/* A state that is ready to replace the present one. */
struct kv_install {
	struct store *store; /* given */
	const char *path;
	struct raft_pos pos;
	bool done; /* (lock) */
};
/* Steps 4 and 5, on the apply thread. */
void kv_install(struct kv *kv, struct kv_install *install);

/* Remove what a crash has left of replaced states and unfinished ones. */
void kv_remove_strays(struct kv *kv);

#endif
