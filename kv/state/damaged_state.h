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
 * open begins the repair. So a damaged block that only some reads touch is
 * found only once. */
#ifndef KV_STATE_DAMAGED_STATE_H
#define KV_STATE_DAMAGED_STATE_H

#include "kv/store/store.h"

struct kv;

/* If the node begins a repair, move the state aside as well. */
MUST_USE int kv_set_aside(struct kv *kv, struct buffer *problem);
/* Report that a call returned rc because of `what`. Unless rc is
 * STATUS_CORRUPT, nothing happens. If the node can be repaired, this does not
 * return: the process exits, and the next start begins the repair. Any thread;
 * no lock may be held. */
void kv_damaged(struct kv *kv, int rc, const char *what);
/* The same for damage with which a running node cannot go on. If it cannot be
 * repaired, the process exits with a line that says why, and what to do. */
void kv_exit_if_damaged(struct kv *kv, int rc, const char *what);
void kv_on_damage(void *kv, const char *path); /* swappable_damaged */
/* Read all of a copy of the state. STATUS_CORRUPT: it is damaged. STATUS_ENDED:
 * kv is closing. */
MUST_USE int kv_verify(struct kv *kv, struct store *copy);

#endif
