/* SPDX-License-Identifier: Apache-2.0 */
/* damaged_state.h - what happens when the state is damaged.
 *
 *   found at open -------.                     .--> with peers: state and log
 *                        +--> request, durable-+    are moved aside, and the
 *   found while running -'    (the process     |    node is repaired
 *                              exits here)     |    (raft/node/datadir/damage.h)
 *                                              '--> alone: an error
 *
 * Both cases are handled alike: the damage is recorded durably, and the next
 * open waits for the node's turn to be repaired (repair_turn.h). So a damaged
 * block that only some reads touch is found only once. */
#ifndef KV_STATE_DAMAGED_STATE_H
#define KV_STATE_DAMAGED_STATE_H

#include "kv/store/store.h"

struct kv;

/* If the node begins a repair, move the state aside as well. */
[[nodiscard]] int kv_set_aside(struct kv *kv, struct buffer *problem);
/* kv_load() has found the damage that problem describes. Return whether the next
 * open will deal with it. If not, the reason is appended. */
[[nodiscard]] bool kv_record_damage(struct kv *kv, struct buffer *problem);
/* Exit so that the next start gives up log and vote. The caller knows that the
 * cluster can do without them. This returns if the repair cannot be requested. */
void kv_repair_now(struct kv *kv, const char *what);
/* Report that a call returned rc because of `what`. Unless rc is
 * STATUS_CORRUPT, nothing happens. If the node can be repaired, this does not
 * return: the process exits, and the next start awaits its turn. Any thread;
 * no lock may be held. */
void kv_damaged(struct kv *kv, int rc, const char *what);
/* The same for damage with which a running node cannot go on. If it cannot be
 * repaired, the process exits with a line that says why, and what to do. */
void kv_exit_if_damaged(struct kv *kv, int rc, const char *what);
void kv_on_damage(void *kv, const char *path); /* swappable_damaged */
/* Read all of a copy of the state. STATUS_CORRUPT: it is damaged. STATUS_ENDED:
 * kv is closing. */
[[nodiscard]] int kv_verify(struct kv *kv, struct store *copy);

#endif
