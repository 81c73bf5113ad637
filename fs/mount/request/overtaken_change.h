/* SPDX-License-Identifier: Apache-2.0 */
/* overtaken_change.h - a change that has waited through an outage fails with EIO if another node
 * has changed its target meanwhile.
 *
 * Say that a service writes to its journal just as its node is cut off, and is then started on
 * another node. The write would land in the successor's data when the node returns. So a change
 * says when its call began (call_start.h), and the tree refuses it if it is late and its target
 * may have changed (fs/tree/ops/overtaken.h). That needs no caller, so it also stops a change
 * whose program was killed or has got ETIMEDOUT.
 *
 *   OC1  This covers what writes or truncates a file, removes a name or replaces one.
 *   OC2  A refused change is proposed again if this node has had no outage, if only this node has
 *        changed the target, or if the caller holds a lock on the file.
 *   OC3  Otherwise it is logged, and all later writes through its descriptor fail too.
 *   OC4  A write that carries the truncation of its open replaces the whole content, and is
 *        exempt unless more seems to follow. If that open was overtaken, its truncation fails
 *        unless such a write or the close comes at once. `: >file` replaces the whole content
 *        too, and its shell would ignore a failed close (truncate/truncate_order.h, TO9).
 *   OC5  An append to a shared log is exempt. A log is shared if the descriptor was never synced,
 *        or if another node has appended to it while the descriptor was open, before the outage.
 *
 * Only the thread that continues a request may pass it to these functions. */
#ifndef FS_MOUNT_REQUEST_OVERTAKEN_CHANGE_H
#define FS_MOUNT_REQUEST_OVERTAKEN_CHANGE_H

#include "fs/mount/request/request.h"

/* r->op is about to be proposed as `proposed`. Set proposed->wait. False: it must fail (OC3). */
[[nodiscard]] bool overtaken_change_prepare(struct request *r,
					    struct fs_op *proposed);
/* The proposal has ended with this error. Call r->next(), at once or later. */
void overtaken_change_conclude(struct request *r, int error);
/* A write has failed, perhaps before it was proposed (call_start.h, CS4). */
void overtaken_change_on_failure(struct request *r, int error);

/* r->handle is new, and r->attr is its file. */
void overtaken_change_on_open(const struct request *r);
/* r syncs r->handle. */
void overtaken_change_on_sync(const struct request *r);
/* r is the truncation of an open, and r->attr is its file. Was it overtaken (OC4)? */
bool overtaken_change_hits_open(const struct request *r);

#endif
