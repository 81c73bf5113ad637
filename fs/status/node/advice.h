/* SPDX-License-Identifier: Apache-2.0 */
/* advice.h - finds nodes of --peers that are not members of the cluster.
 *
 * Once a cluster is founded, --peers adds nobody to it. So a user who first
 * tries a single node gets a cluster of one, whatever --peers contains later.
 * There is no advice if other members have joined, because the missing ones may
 * have been removed. A node for which the cluster has no address gets advice,
 * too. */
#ifndef FS_STATUS_NODE_ADVICE_H
#define FS_STATUS_NODE_ADVICE_H

#include "base/bytes.h"
#include "fs/control/health.h"
#include "kv/kv.h"
#include "kv/status/status.h"

/* Set the nodes of --peers, lent forever. Call it before other threads call
 * advice_give(). */
void advice_set_peers(const struct kv_peer *peers, size_t count);
/* Append one line, without a line end: what is wrong and which commands correct
 * it. Appends nothing if all is well or not known yet. Any thread. */
void advice_give(const struct kv_status *status, struct buffer *out);
/* Add a warning if this node has founded a cluster alone, before it was given --peers,
 * and nodes of that list are missing. */
void advice_health(const struct kv_status *status, struct health *h);

#endif
