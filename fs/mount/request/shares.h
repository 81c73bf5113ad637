/* SPDX-License-Identifier: Apache-2.0 */
/* shares.h - counts the requests that wait for the cluster against the share of their
 * user (fs/status/local/holdings.h).
 *
 * The queues of kv and the takeover state do not know users. These shares are reached
 * first, so a user who makes too many calls is refused, and nobody else is.
 *
 *   SH1  A request counts as a read from its first barrier on, and as a change from its
 *        first proposal on, until its reply. It can be refused only at these two points.
 *   SH2  A request that an earlier daemon has begun is counted but never refused,
 *        because it may have had an effect.
 *   SH3  A write-back is not counted. Refusing it would lose stores, and the kernel
 *        bounds its dirty pages.
 *
 * Only the thread that continues a request may pass it to these functions. */
#ifndef FS_MOUNT_REQUEST_SHARES_H
#define FS_MOUNT_REQUEST_SHARES_H

#include "fs/mount/request/request.h"

/* False: the request must fail with EAGAIN. */
[[nodiscard]] bool shares_admit_read(struct request *r);
[[nodiscard]] bool shares_admit_change(struct request *r,
				       const struct fs_op *op);
void shares_release(struct request *r);

/* False: this request of the kernel would open a file beyond its user's share, and must
 * fail with EMFILE. A file counts only once it is open, so opens that overlap may pass
 * the share together. */
[[nodiscard]] bool shares_admit_open(struct bytes request,
				     const struct pending *pending);

#endif
