/* SPDX-License-Identifier: Apache-2.0 */
/* truncate_timer.h - the thread that ends the wait of a deferred truncation for
 * its write (truncate_order.h).
 *
 * Only a pause of the writer itself counts. The time begins again if the daemon
 * did not run, or if the writer waited for the cluster, for up to --timeout in
 * all. A write that the kernel has sent in time is served first. */
#ifndef FS_MOUNT_TRUNCATE_TRUNCATE_TIMER_H
#define FS_MOUNT_TRUNCATE_TRUNCATE_TIMER_H

#include "fs/mount/request/mount_internal.h"

void truncate_timer_start(struct mount *m);
void truncate_timer_stop(struct mount *m); /* blocks */

#endif
